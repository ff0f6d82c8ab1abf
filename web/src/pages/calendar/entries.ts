import { i18n } from "@lingui/core";
import { keepPreviousData, useQueries } from "@tanstack/react-query";
import { fetchPage } from "../../api/client";
import { useSession } from "../../api/currentUser";
import { useUsers } from "../../api/records";
import type { Entity, Field, Item, Schema } from "../../api/types";
import { titleFieldNames, titleOf } from "../../ui/title";
import { addDays, dayOf, startOfDay } from "./days";

// A Source is a date or time field whose records appear in the calendar.
export interface Source {
  key: string; // entity and field name, such as "invoice.due_date"
  label: string;
  entity: Entity;
  field: Field;
}

// An Entry is a record shown on a day or at a specific time.
export interface Entry {
  id: string;
  source: Source;
  item: Item;
  title: string;
  day: string;
  startsAt?: Date; // undefined for an all-day entry
  minutes: number; // duration
  done: boolean;
}

export const defaultSources = ["activity.at", "activity.due_date"];

// calendarSources returns all date and time fields that the calendar can show, with meetings, calls and
// tasks first.
export function calendarSources(schema: Schema): Source[] {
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
  const customLabels: Record<string, string> = {
    "activity.at": i18n.t("Meetings and calls"),
    "activity.due_date": i18n.t("Tasks"),
  };
  const collator = new Intl.Collator(i18n.locale);
  return all
    .map((s) => ({ ...s, label: customLabels[s.key] ?? s.label }))
    .sort(
      (a, b) => Number(b.key in customLabels) - Number(a.key in customLabels) || collator.compare(a.label, b.label),
    );
}

const kindFilters: Record<string, string> = {
  "activity.at": 'kind in ["meeting", "call"]',
  "activity.due_date": 'kind == "task"',
};

// buildSourceFilter returns the filter for a source's records on the given days, optionally limited to one
// owner.
function buildSourceFilter({ key, entity, field }: Source, days: string[], ownerID?: string): string {
  const [first = "", last = ""] = [days[0], days.at(-1)];
  const timeLiteral = (day: string) =>
    field.kind === "date" ? `date("${day}")` : `timestamp("${startOfDay(day).toISOString()}")`;
  const ownerField = entity.fields.some((f) => f.name === "owner")
    ? "owner"
    : entity.fields.some((f) => f.name === "account" && f.kind === "link")
      ? "account.owner"
      : "";
  return [
    `${field.name} >= ${timeLiteral(first)}`,
    `${field.name} < ${timeLiteral(addDays(last, 1))}`,
    kindFilters[key] ?? "",
    ownerID && ownerField ? `${ownerField} == "${ownerID}"` : "",
  ]
    .filter(Boolean)
    .join(" && ");
}

const maxEntries = 500; // entries per source

const extraFields = ["done", "kind", "ends_at", "duration_minutes"];

// useEntries loads the calendar entries for the given days.
export function useEntries(sources: Source[], days: string[], ownerID: string | undefined, ready: boolean) {
  return useQueries({
    queries: sources.map((source) => {
      const { entity, field } = source;
      const hasField = (name: string) => entity.fields.some((f) => f.name === name);
      const query = {
        filter: buildSourceFilter(source, days, ownerID),
        fields: [...new Set([field.name, ...titleFieldNames(entity), ...extraFields.filter(hasField)])].join(","),
        sort: field.name,
        expand: "*",
        limit: maxEntries,
      };
      return {
        queryKey: ["list", entity.name, "calendar", query],
        queryFn: ({ signal }: { signal: AbortSignal }) => fetchPage(entity.name, query, signal),
        enabled: ready,
        placeholderData: keepPreviousData,
      };
    }),
    combine: (results) => ({
      entries: results.flatMap((r, i) => (r.data?.items ?? []).map((item) => toEntry(sources[i] as Source, item))),
      more: results.some((r) => r.data?.next),
      error: results.find((r) => r.error)?.error,
      pending: results.some((r) => r.isPending),
    }),
  });
}

function toEntry(source: Source, item: Item): Entry {
  const value = String(item[source.field.name]);
  const startsAt = source.field.kind === "instant" ? new Date(value) : undefined;
  const end = item.ends_at && source.key === "activity.at" ? new Date(String(item.ends_at)) : undefined;
  const minutes = end && startsAt ? (end.getTime() - startsAt.getTime()) / 60_000 : Number(item.duration_minutes ?? 30);
  return {
    id: `${item.id} ${source.key}`,
    source,
    item,
    title: titleOf(source.entity, item) || source.entity.label,
    day: startsAt ? dayOf(startsAt) : value,
    startsAt,
    minutes: Math.max(minutes, 15),
    done: item.done === true && !startsAt,
  };
}

// useColleagues returns all users and identifies the signed-in user.
export function useColleagues() {
  const session = useSession();
  const users = useUsers();
  const all = users.data?.items ?? [];
  return { all, me: all.find((u) => u.email === session.data?.actor), ready: !users.isPending && !session.isPending };
}
