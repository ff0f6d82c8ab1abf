import { useInfiniteQuery, useMutation, useQuery } from "@tanstack/react-query";
import { api } from "./client";
import { useHasPrivilege } from "./currentUser";
import { queryClient } from "./hooks";
import type { Api } from "./types";

export type QueuedJob = Api["QueuedJob"];

// polled returns the options of a query for jobs, webhooks or workflows, which produce no change events.
export const polled = (...key: unknown[]) => ({ queryKey: ["queue", ...key], staleTime: 0, refetchInterval: 3_000 });

export const refreshPolled = () => queryClient.invalidateQueries({ queryKey: ["queue"] });

// useQueueAction sends a request, and stays pending until the polled queries show its effect.
export const useQueueAction = () =>
  useMutation({ mutationFn: (request: () => Promise<unknown>) => request(), onSuccess: refreshPolled });

export type PageFetcher<T> = (
  params: { state: string; cursor: string; limit: number },
  signal: AbortSignal,
) => Promise<{ items: T[]; next?: string }>;

// useLog polls the loaded pages of a list of jobs or runs. The state "" matches all.
export const useLog = <T>(key: string, state: string, fetchPage: PageFetcher<T>) =>
  useInfiniteQuery({
    ...polled("log", key, state),
    queryFn: ({ pageParam, signal }) => fetchPage({ state, cursor: pageParam, limit: 25 }, signal),
    initialPageParam: "",
    getNextPageParam: (page) => page.next,
  });

// useQueueStatus polls the status of the queue. Only administrators may read it, so others get no data.
export const useQueueStatus = () =>
  useQuery({
    ...polled("status"),
    queryFn: ({ signal }) => api.get("/job-queue", { signal }),
    enabled: useHasPrivilege("administer"),
  });

export const retryJob = (id: string) => api.post("/jobs/{id}/retry", { path: { id } });

export const cancelJob = (id: string) => api.post("/jobs/{id}/cancel", { path: { id } });

export type Webhook = Api["Webhook"];

export const useWebhooks = () =>
  useQuery({ ...polled("webhooks"), queryFn: async ({ signal }) => (await api.get("/webhooks", { signal })).items });
