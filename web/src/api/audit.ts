import { useInfiniteQuery, useMutation } from "@tanstack/react-query";
import { get } from "./client";
import type { Api } from "./types";

// An AuditEvent is an entry in the audit log of the node that serves this page.
export type AuditEvent = Api["AuditEvent"];

export interface AuditQuery {
  actor?: string;
  record?: string;
  entity?: string;
  kind?: string;
  action?: string;
  outcome?: string;
  since?: string;
  until?: string;
}

export const useAuditEvents = (query: AuditQuery) =>
  useInfiniteQuery({
    queryKey: ["audit", query],
    queryFn: ({ pageParam, signal }) => get("audit", { ...query, limit: 100, before: pageParam || undefined }, signal),
    initialPageParam: 0,
    getNextPageParam: (lastPage) => lastPage.next,
    staleTime: 0,
  });

export const useVerifyAuditLog = () => useMutation({ mutationFn: () => get("audit/verify") });
