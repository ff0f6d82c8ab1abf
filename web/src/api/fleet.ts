import { useQuery } from "@tanstack/react-query";
import { get } from "./client";
import type { Api } from "./types";

// A FleetNode is a node as the one that serves this page knows it.
export type FleetNode = Api["NodeText"];

// Vitals are how a node is, as it says itself. What is left out is 0 or none.
export type Vitals = Api["Vitals"];

export const useFleet = () =>
  useQuery({
    queryKey: ["fleet"],
    queryFn: async ({ signal }) => (await get("nodes", {}, signal)).items,
    refetchInterval: 5_000,
  });
