import { useQuery } from "@tanstack/react-query";
import { get } from "./client";

// A FleetNode is a node as the one that serves this page knows it.
export interface FleetNode {
  id: string;
  node: number;
  site: string;
  role: "master" | "replica";
  status: string;
  city?: string;
  http_address?: string;
  self?: boolean;
  state?: "alive" | "suspect" | "dead" | "left";
  since?: string;
  rtt_ms?: number;
  heard_seconds?: number;
  frozen?: string; // why the masters refuse its edits
  sync_address?: string; // at which it serves others
  vitals?: Vitals; // what it said of itself last
  told_seconds?: number; // since then
  silent?: boolean; // nothing was heard for longer than it would take if its line were up
}

// Vitals are how a node is, as it says itself. What is left out is 0 or none.
export interface Vitals {
  version: string;
  not_ready?: string;
  leads?: boolean;
  connected?: boolean; // of a branch: to the node above
  above?: string; // sync_address of that node
  above_ms?: number;
  trouble?: string;
  lag_seconds?: number;
  unsent?: number;
  oldest_unsent?: string;
  differs?: boolean;
  lease?: "open" | "read_only" | "locked";
  lease_seconds?: number;
  records?: number;
  disk_used?: number;
  disk_free?: number;
  certificate_ends?: string;
}

export const useFleet = () =>
  useQuery({
    queryKey: ["fleet"],
    queryFn: async ({ signal }) => (await get<{ items: FleetNode[] }>("nodes", {}, signal)).items,
    refetchInterval: 5_000,
  });
