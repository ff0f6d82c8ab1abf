import { useInfiniteQuery, useMutation } from "@tanstack/react-query";
import { api, type Query } from "./client";
import type { Api } from "./types";

// An AuditEvent is an entry in the audit log of the node that serves this page or, at a master, of any node.
export type AuditEvent = Api["AuditEvent"];

export type AuditQuery = Query<"/audit/export">;

export const useAuditEvents = (query: AuditQuery) =>
  useInfiniteQuery({
    queryKey: ["audit", query],
    queryFn: ({ pageParam, signal }) =>
      api.get("/audit", { query: { ...query, limit: 100, before: pageParam || undefined }, signal }),
    initialPageParam: "",
    getNextPageParam: (lastPage) => lastPage.next,
    staleTime: 0,
  });

export const useVerifyAuditLog = () => useMutation({ mutationFn: () => api.get("/audit/verify") });
