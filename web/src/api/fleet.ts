import { useQuery } from "@tanstack/react-query";
import { get } from "./client";
import type { Api } from "./types";

// A FleetNode is a cluster node as seen by the node that serves this page.
export type FleetNode = Api["Node"];

// NodeHealth is a node's self-reported health. Omitted values are zero or empty.
export type NodeHealth = Api["NodeHealth"];

export const useFleet = () =>
  useQuery({
    queryKey: ["fleet"],
    queryFn: async ({ signal }) => (await get("nodes", {}, signal)).items,
    refetchInterval: 5_000,
  });
