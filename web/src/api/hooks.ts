import { QueryClient, useQuery } from "@tanstack/react-query";
import { spoken } from "../ui/labels";
import { get, Problem } from "./client";
import type { Entity } from "./types";

export const queries = new QueryClient({
  defaultOptions: {
    // A browser that finds no network may still reach its node, which can be on the same machine.
    mutations: { networkMode: "always" },
    queries: {
      networkMode: "always",
      staleTime: 60_000, // live updates tell of changes
      retry: (count, error) => error instanceof Problem && error.code === "unreachable" && count < 100,
      retryDelay: (count) => Math.min(250 * 2 ** count, 5_000),
    },
  },
});

export const schemaQuery = { queryKey: ["schema"], queryFn: () => get("schema") };

export const useSchema = () => useQuery({ ...schemaQuery, select: spoken });

// useDefinitions is the schema as it is defined: with labels in the company's own language.
export const useDefinitions = () => useQuery(schemaQuery);

export function useEntity(name: string): Entity | undefined {
  return useSchema().data?.entities.find((e) => e.name === name);
}

export const useStatus = () =>
  useQuery({
    queryKey: ["status"],
    queryFn: ({ signal }) => get("status", {}, signal),
    refetchInterval: 5_000,
    retry: false,
  });

export const useItem = (entity: string, id: string) =>
  useQuery({
    queryKey: ["item", entity, id],
    queryFn: ({ signal }) => get(`${entity}/${id}`, { expand: "*" }, signal),
    enabled: id !== "",
  });
