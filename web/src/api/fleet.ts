import { useQuery } from "@tanstack/react-query";
import { api } from "./client";
import type { Api } from "./types";

// A FleetNode is a cluster node as seen by the node that serves this page.
export type FleetNode = Api["Node"];

// timeoutMs ends a request whose packets are dropped, which would leave the previous answer on screen.
const timeoutMs = 10_000;

// useFleet returns the nodes. A branch asks a master for each response, so only a page that shows their
// health should set live.
export const useFleet = ({ live = false } = {}) =>
  useQuery({
    queryKey: ["fleet"],
    queryFn: async ({ signal }) =>
      (await api.get("/nodes", { signal: AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]) })).items,
    refetchInterval: live && 4_000, // a node is unreachable after 25 s, which must show within 30 s
  });
