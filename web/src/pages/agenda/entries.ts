import { i18n } from "@lingui/core";
import { keepPreviousData, useQueries, useQuery } from "@tanstack/react-query";
import { page } from "../../api/client";
import type { Entity, Field, Item, Schema } from "../../api/types";
import { useSession } from "../../api/who";
import { titleOf } from "../../ui/title";
import { begin, dayOf, later } from "./days";

// A Source is a field with a date or a time whose records stand in the calendar.
export interface Source {
  key: string; // "invoice.due_date"
  label: string;
  entity: Entity;
  field: Field;
}

// An Entry is a record on a day, or at a time of it.
export interface Entry {
  id: string;
  source: Source;
  item: Item;
  title: string;
  day: string;
  at?: Date; // none: the whole day
  minutes: number; // that it takes
  done: boolean;
}

export const usual = ["activity.at", "activity.due_date"];

// sourcesOf are all that there are, those of activities first.
export function sourcesOf(schema: Schema): Source[] {
  const all = schema.entities
    .filter((e) => !e.system)
    .flatMap((entity) =>
      entity.fields
        .filter(
          (f) => !f.retired && (f.kind === "date" || f.kind === "instant") && !/^(created|updated)_at$/.test(f.name),
        )
        .map((field) => ({
          key: `${entity.name}.${field.name}`,
          label: `${entity.plural}: ${field.label}`,
          entity,
          field,
        })),
    );
  const named: Record<string, string> = {
    "activity.at": i18n.t("Meetings and calls"),
    "activity.due_date": i18n.t("Tasks"),
  };
  const collator = new Intl.Collator(i18n.locale);
  return all
    .map((s) => ({ ...s, label: named[s.key] ?? s.label }))
    .sort((a, b) => Number(b.key in named) - Number(a.key in named) || collator.compare(a.label, b.label));
}

const kinds: Record<string, string> = {
  "activity.at": 'kind in ["meeting", "call"]',
  "activity.due_date": 'kind == "task"',
};

// filterOf asks for what stands on some days, of a user or of everybody.
function filterOf({ key, entity, field }: Source, days: string[], user?: string): string {
  const [first = "", last = ""] = [days[0], days.at(-1)];
  const time = (day: string) => (field.kind === "date" ? `date("${day}")` : `timestamp("${begin(day).toISOString()}")`);
  const owner = entity.fields.some((f) => f.name === "owner")
    ? "owner"
    : entity.fields.some((f) => f.name === "account" && f.kind === "link")
      ? "account.owner"
      : "";
  return [
    `${field.name} >= ${time(first)}`,
    `${field.name} < ${time(later(last, 1))}`,
    kinds[key] ?? "",
    user && owner ? `${owner} == "${user}"` : "",
  ]
    .filter(Boolean)
    .join(" && ");
}

const most = 500; // of each source

const further = ["done", "kind", "ends_at", "duration_minutes"];

// useEntries reads what stands in the calendar on some days.
export function useEntries(sources: Source[], days: string[], user: string | undefined, ready: boolean) {
  return useQueries({
    queries: sources.map((source) => {
      const { entity, field } = source;
      const has = (name: string) => entity.fields.some((f) => f.name === name);
      const asked = {
        filter: filterOf(source, days, user),
        fields: [...new Set([field.name, ...entity.title, ...further.filter(has)])].join(","),
        sort: field.name,
        expand: "*",
        limit: most,
      };
      return {
        queryKey: ["list", entity.name, "calendar", asked],
        queryFn: ({ signal }: { signal: AbortSignal }) => page(entity.name, asked, signal),
        enabled: ready,
        placeholderData: keepPreviousData,
      };
    }),
    combine: (results) => ({
      entries: results.flatMap((r, i) => (r.data?.items ?? []).map((item) => entryOf(sources[i] as Source, item))),
      more: results.some((r) => r.data?.next),
      error: results.find((r) => r.error)?.error,
      pending: results.some((r) => r.isPending),
    }),
  });
}

function entryOf(source: Source, item: Item): Entry {
  const value = String(item[source.field.name]);
  const at = source.field.kind === "instant" ? new Date(value) : undefined;
  const end = item.ends_at && source.key === "activity.at" ? new Date(String(item.ends_at)) : undefined;
  const minutes = end && at ? (end.getTime() - at.getTime()) / 60_000 : Number(item.duration_minutes ?? 30);
  return {
    id: `${item.id} ${source.field.name}`,
    source,
    item,
    title: titleOf(source.entity, item) || source.entity.label,
    day: at ? dayOf(at) : value,
    at,
    minutes: Math.max(minutes, 15),
    done: item.done === true && !at,
  };
}

// useColleagues are the users, with the one who is signed in.
export function useColleagues() {
  const session = useSession();
  const users = useQuery({
    queryKey: ["list", "user", "names"],
    queryFn: ({ signal }) => page("user", { fields: "name,email", limit: 500 }, signal),
    staleTime: 600_000,
  });
  const all = users.data?.items ?? [];
  return { all, me: all.find((u) => u.email === session.data?.actor), ready: !users.isPending && !session.isPending };
}
