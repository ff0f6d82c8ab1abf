import { i18n } from "@lingui/core";
import { useQuery } from "@tanstack/react-query";
import { fetchPage } from "../../api/client";
import { useEntity } from "../../api/hooks";
import type { RecordRef } from "./cases";

// ConversationEntry is a note, call, email or portal message on a case.
export interface ConversationEntry {
  id: string;
  at: string;
  author?: string;
  direction: string;
  text: string;
}

// useConversation returns the latest activities and messages of a case, oldest first.
export function useConversation(id: string): ConversationEntry[] {
  const latestQuery = (entity: string, sort: string) => ({
    queryKey: ["list", entity, "of", "case", id],
    queryFn: ({ signal }: { signal: AbortSignal }) =>
      fetchPage(entity, { filter: `case == "${id}"`, sort, limit: 20, expand: "*" }, signal),
  });
  const activities = useQuery(latestQuery("activity", "-at"));
  const messages = useQuery({ ...latestQuery("message", "-created_at"), enabled: useEntity("message") !== undefined });
  const activityEntries = (activities.data?.items ?? []).map((a) => ({
    id: a.id,
    at: String(a.at),
    author: (a.owner as RecordRef | undefined)?.title,
    direction: String(a.direction ?? ""),
    text: String(a.body ?? a.subject ?? ""),
  }));
  const messageEntries = (messages.data?.items ?? []).map((m) => ({
    id: m.id,
    at: String(m.created_at),
    author: m.from === "customer" ? i18n.t("Customer") : String(m.created_by ?? ""),
    direction: m.from === "customer" ? "in" : "out",
    text: String(m.body),
  }));
  return [...activityEntries, ...messageEntries].sort((a, b) => Date.parse(a.at) - Date.parse(b.at));
}
