import { useMutation, useQuery } from "@tanstack/react-query";
import { api } from "./client";
import { queryClient } from "./hooks";
import type { ReviewFilter } from "./reviews";
import type { Api } from "./types";

type Preview = Api["ReviewPreview"];

export type Effect = Api["ReviewEffect"];

export type DecisionFilter = ReviewFilter & { item?: string };

type DecisionResult = Api["ReviewDecisionResult"];

// useDecisionPreview previews a decision in favor of a site or, without one, the dismissal of the items. It is never
// refreshed, so that the user confirms what they have read.
export const useDecisionPreview = (filter: DecisionFilter, site: string, overwrite: boolean) =>
  useQuery({
    queryKey: ["review preview", filter, site, overwrite],
    queryFn: ({ signal }) =>
      api.get("/reviews/preview", {
        query: { ...filter, ...(site ? { use: site } : { dismiss: true }), overwrite },
        signal,
      }),
    staleTime: "static",
    gcTime: 0,
  });

// useHeldRecords returns what dismissing an item would discard. An item gets a new ID with each further edit.
export const useHeldRecords = (item: string, enabled: boolean) =>
  useQuery({
    queryKey: ["held records", item],
    queryFn: ({ signal }) => api.get("/reviews/preview", { query: { item, dismiss: true }, signal }),
    gcTime: 0,
    enabled,
  });

export const useDecisions = () =>
  useQuery({
    queryKey: ["list", "review", "decisions"],
    queryFn: ({ signal }) => api.get("/reviews/decisions", { signal }),
    meta: { minAgeMs: 2000 },
  });

const sum = (a: DecisionResult, b: DecisionResult) => ({
  ...b,
  done: a.done + b.done,
  skipped: [...a.skipped, ...b.skipped],
});

const refreshQueue = () => queryClient.invalidateQueries({ queryKey: ["list", "review"] });

const itemsPerRequest = 25;

// useDecide applies a preview, and reports the percentage that is done. It is safe to repeat after an error.
export const useDecide = (onProgress: (percent: number) => void) =>
  useMutation({
    mutationFn: async ({ decision, tokens }: Preview) => {
      let result: DecisionResult = { done: 0, skipped: [] };
      for (let i = 0; i < tokens.length; i += itemsPerRequest) {
        onProgress((100 * i) / tokens.length);
        const body = { decision, tokens: tokens.slice(i, i + itemsPerRequest) };
        result = sum(result, await api.post("/reviews/decisions", { body }));
      }
      return result;
    },
    onSettled: refreshQueue,
  });

export const useUndoDecision = () =>
  useMutation({
    mutationFn: async (decision: string) => {
      let result: DecisionResult = { done: 0, skipped: [] };
      do {
        const request = { path: { decision }, query: { cursor: result.next } };
        result = sum(result, await api.post("/reviews/decisions/{decision}/undo", request));
      } while (result.next);
      return result;
    },
    onSettled: refreshQueue,
  });
