import { useInfiniteQuery, useMutation } from "@tanstack/react-query";
import { get } from "./client";
import type { Api } from "./types";

// A Deed is something that somebody saw or did at the node that serves this page.
export type Deed = Api["Deed"];

export interface AuditAsked {
  actor?: string;
  record?: string;
  entity?: string;
  kind?: string;
  outcome?: string;
  since?: string;
  until?: string;
}

export const useAudit = (asked: AuditAsked) =>
  useInfiniteQuery({
    queryKey: ["audit", asked],
    queryFn: ({ pageParam, signal }) => get("audit", { ...asked, limit: 100, before: pageParam || undefined }, signal),
    initialPageParam: 0,
    getNextPageParam: (last) => last.next,
    staleTime: 0,
  });

export const useVerify = () => useMutation({ mutationFn: () => get("audit/verify") });
