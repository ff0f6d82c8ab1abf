import { QueryClient, queryOptions, useQuery } from "@tanstack/react-query";
import { localizeSchema } from "../ui/labels";
import { api, Problem } from "./client";
import type { Entity } from "./types";

export const queryClient = new QueryClient({
  defaultOptions: {
    // A browser that reports being offline may still reach its node, which can run on the same machine.
    mutations: { networkMode: "always" },
    queries: {
      networkMode: "always",
      staleTime: 60_000, // can be long, because live updates invalidate data as soon as it changes
      retry: (count, error) => error instanceof Problem && error.code === "unreachable" && count < 100,
      retryDelay: (count) => Math.min(250 * 2 ** count, 5_000),
    },
  },
});

export const schemaQuery = { queryKey: ["schema"], queryFn: () => api.get("/schema") };

export const useSchema = () => useQuery({ ...schemaQuery, select: localizeSchema });

// useRawSchema returns the schema with its labels untranslated.
export const useRawSchema = () => useQuery(schemaQuery);

export function useEntity(name: string): Entity | undefined {
  return useSchema().data?.entities.find((e) => e.name === name);
}

// useCompanyCurrency returns the organization's currency, or "" if it has none.
export const useCompanyCurrency = (): string =>
  useEntity("exchange_rate")
    ?.fields.find((f) => f.name === "base")
    ?.default?.toUpperCase() ?? "";

export const useStatus = () =>
  useQuery({
    queryKey: ["status"],
    queryFn: () => api.get("/status"), // without a signal, so that the idle timeout applies
    refetchInterval: ({ state: { data } }) => {
      const reconnecting = data?.connected === false && data.sync?.state !== "offline";
      return reconnecting || data?.sync?.state === "catching_up" ? 1_000 : 5_000;
    },
    retry: false,
  });

// useDifferingServerTime returns the server's time if it is more than half an hour from this device's.
export function useDifferingServerTime() {
  const { data, dataUpdatedAt } = useStatus();
  return Math.abs(Date.parse(data?.time ?? "") - dataUpdatedAt) > 30 * 60_000 ? data?.time : undefined;
}

const itemQuery = (entity: string, id: string) =>
  queryOptions({
    queryKey: ["item", entity, id],
    queryFn: ({ signal }) => api.get("/{entity}/{id}", { path: { entity, id }, query: { expand: "*" }, signal }),
  });

export const useItem = (entity: string, id: string) => useQuery({ ...itemQuery(entity, id), enabled: id !== "" });

export const fetchItem = (entity: string, id: string) => queryClient.fetchQuery(itemQuery(entity, id));
