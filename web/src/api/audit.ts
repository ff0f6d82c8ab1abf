import { useInfiniteQuery, useMutation } from "@tanstack/react-query";
import { get } from "./client";

export type DeedKind = "look" | "edit" | "export" | "reveal" | "session" | "act";

// A Deed is something that somebody saw or did at the node that serves this page.
export interface Deed {
  number: number;
  time: string;
  kind: DeedKind;
  actor?: string; // nobody was recognised without one
  action: string;
  entity?: string;
  count?: number;
  records?: { id: string; title: string }[];
  outcome?: string; // code of the refusal
  reason?: string;
}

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
    queryFn: ({ pageParam, signal }) =>
      get<{ items: Deed[]; next?: number }>("audit", { ...asked, limit: 100, before: pageParam || undefined }, signal),
    initialPageParam: 0,
    getNextPageParam: (last) => last.next,
    staleTime: 0,
  });

export interface AuditCheck {
  signer: string;
  first: number;
  entries: number;
  heads: number;
  finding?: string;
}

export const useVerify = () => useMutation({ mutationFn: () => get<AuditCheck>("audit/verify") });
