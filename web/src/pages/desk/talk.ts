import { i18n } from "@lingui/core";
import { useQuery } from "@tanstack/react-query";
import { page } from "../../api/client";
import { useEntity } from "../../api/hooks";
import type { Named } from "./cases";

// A Said is a note, call or letter about a case, or a message in the portal.
export interface Said {
  id: string;
  at: string;
  who?: string;
  direction: string;
  text: string;
}

// useTalk is what was said last about a case, the oldest first.
export function useTalk(id: string): Said[] {
  const last = (entity: string, sort: string) => ({
    queryKey: ["list", entity, "of", "case", id],
    queryFn: ({ signal }: { signal: AbortSignal }) =>
      page(entity, { filter: `case == "${id}"`, sort, limit: 20, expand: "*" }, signal),
  });
  const activities = useQuery(last("activity", "-at"));
  const messages = useQuery({ ...last("message", "-created_at"), enabled: useEntity("message") !== undefined });
  const noted = (activities.data?.items ?? []).map((a) => ({
    id: a.id,
    at: String(a.at),
    who: (a.owner as Named | undefined)?.title,
    direction: String(a.direction ?? ""),
    text: String(a.body ?? a.subject ?? ""),
  }));
  const written = (messages.data?.items ?? []).map((m) => ({
    id: m.id,
    at: String(m.created_at),
    who: m.from === "customer" ? i18n.t("Customer") : String(m.created_by ?? ""),
    direction: m.from === "customer" ? "in" : "out",
    text: String(m.body),
  }));
  return [...noted, ...written].sort((a, b) => Date.parse(a.at) - Date.parse(b.at));
}
