import { keepPreviousData, useMutation, useQuery } from "@tanstack/react-query";
import { quoted } from "../ui/filter/text";
import { ask, get, page, type Reflected, reflected } from "./client";
import { queries } from "./hooks";
import { change, create, createOnce, type Fields, mutate, newID, type Op, remove } from "./records";
import type { Api, Schema } from "./types";

export type Shown = NonNullable<Api["SavedReport"]["shown"]>;

// An Asked says what a report computes, in the texts of /api/v1/reports.
export interface Asked {
  entity: string;
  group?: string;
  measure?: string;
  filter?: string;
  period?: string; // "close_date:this_month"
  sort?: string;
  limit?: number;
  currency?: string;
  rate_date?: string;
}

// A Saved is a report that somebody keeps.
export type Saved = Api["SavedReport"];

export type Bucket = NonNullable<Column["bucket"]>;

export type Column = Api["ColumnText"];

export type Result = Api["ReportText"];

export type Dashboard = Api["DashboardText"];

export type Card = Api["Card"];

// The keys begin as those of lists do, so that the node's word of a change refreshes them.
const saved = ["list", "saved_report", "all"];

export const useResult = (asked: Asked) =>
  useQuery({
    queryKey: ["list", asked.entity, "result", asked],
    queryFn: ({ signal }) => reflected("reports", { ...asked, expand: "*" }, signal),
    placeholderData: keepPreviousData,
    enabled: asked.entity !== "",
    retry: false,
  });

export const useSavedReports = () =>
  useQuery({
    queryKey: saved,
    queryFn: async ({ signal }) => (await get("reports/saved", {}, signal)).items,
  });

export const useDashboards = () =>
  useQuery({
    queryKey: ["list", "dashboard", "all"],
    queryFn: async ({ signal }) => (await get("dashboards", {}, signal)).items,
  });

const ofDashboard = (id: string) => ["list", "dashboard_card", id];

// Before its first answer a dashboard may be about anything.
const onDashboard = (entity: string, read?: Reflected<{ cards: Card[] }>) =>
  !read || ["dashboard", "saved_report", ...read.data.cards.map((c) => c.report.entity)].includes(entity);

// useDashboard reads all cards at once, again when something is changed that they are about.
export const useDashboard = (id: string) =>
  useQuery({
    queryKey: ofDashboard(id),
    queryFn: ({ signal }) => reflected(`dashboards/${id}`, {}, signal),
    meta: { shows: onDashboard },
    enabled: id !== "",
  });

// What a report asks for, and how it is shown.
export const parts = [
  "entity",
  "group",
  "measure",
  "filter",
  "period",
  "sort",
  "limit",
  "currency",
  "rate_date",
  "shown",
] as const;

const kept = ["name", ...parts, "shared", "description"] as const;

// useSaveReport keeps a report: anew if it has no id.
export const useSaveReport = (schema?: Schema) =>
  useMutation({
    mutationFn: async (report: Saved): Promise<string> => {
      const fields: Fields = Object.fromEntries(kept.map((name) => [name, report[name] || null]));
      fields.shared = report.shared ?? false;
      if (report.id) {
        delete fields.entity;
        await change("saved_report", report.id, "", fields);
        return report.id;
      }
      const entity = schema?.entities.find((e) => e.name === "saved_report");
      const id = newID();
      if (entity) await createOnce(entity, id, fields);
      return id;
    },
    onSuccess: () => queries.invalidateQueries({ queryKey: saved }),
  });

export const useRemoveReport = () =>
  useMutation({
    mutationFn: (id: string) => remove("saved_report", id, ""),
    onSuccess: () => queries.invalidateQueries({ queryKey: saved }),
  });

export interface Place {
  report: string;
  place: number;
  width: number;
}

const cardOf = (dashboard: string, { report, place, width }: Place): Op => ({
  op: "create",
  entity: "dashboard_card",
  record: newID(),
  fields: { dashboard, report, place, width },
});

// makeDashboard makes one with cards, and returns its id.
export async function makeDashboard(name: string, places: Place[]): Promise<string> {
  const id = newID();
  await mutate("dashboard.create", [
    { op: "create", entity: "dashboard", record: id, fields: { name } },
    ...places.map((p) => cardOf(id, p)),
  ]);
  await queries.invalidateQueries({ queryKey: ["list", "dashboard", "all"] });
  return id;
}

export const useNaming = (dashboard: string) =>
  useMutation({
    mutationFn: (fields: { name: string; shared: boolean }) => change("dashboard", dashboard, "", fields),
    onSuccess: () => queries.invalidateQueries({ queryKey: ofDashboard(dashboard) }),
  });

// useArrange changes what stands on a dashboard.
export const useArrange = (dashboard: string) =>
  useMutation({
    mutationFn: (ops: Op[]) => mutate("dashboard.arrange", ops),
    onSettled: () => queries.invalidateQueries({ queryKey: ofDashboard(dashboard) }),
  });

export const placing = (dashboard: string, place: Place) => [cardOf(dashboard, place)];

export const changing = (card: string, fields: Partial<Place>): Op[] => [
  { op: "patch", entity: "dashboard_card", record: card, fields },
];

export const removing = (card: string): Op[] => [{ op: "delete", entity: "dashboard_card", record: card }];

export const removeDashboard = async (id: string) => {
  await ask("DELETE", `dashboard/${id}`);
  await queries.invalidateQueries({ queryKey: ["list", "dashboard", "all"] });
};

// A Schedule has a node send a report by mail.
export interface Schedule {
  id: string;
  every: string;
  hour?: number;
  to: string;
  format: string;
  last_run?: string;
  trouble?: string; // why it did not leave
}

// A Mailed is what a schedule sends.
export interface Mailed {
  kind: "report" | "dashboard";
  id: string;
}

const schedulesOf = (of: Mailed) => ["list", "report_schedule", of.id];

// useMails tells whether the node that serves this page sends mail.
export const useMails = () =>
  useQuery({
    queryKey: ["mails"],
    queryFn: ({ signal }) => get("reports/mail", {}, signal),
  });

export const useSchedules = (of: Mailed, by: string) =>
  useQuery({
    queryKey: schedulesOf(of),
    queryFn: async ({ signal }) => {
      const filter = `${of.kind} == "${of.id}" && created_by == ${quoted(by)}`;
      return (await page("report_schedule", { filter, limit: 100 }, signal)).items as unknown as Schedule[];
    },
  });

export const useSchedule = (of: Mailed) =>
  useMutation({
    mutationFn: (fields: Fields) => create("report_schedule", { [of.kind]: of.id, ...fields }),
    onSuccess: () => queries.invalidateQueries({ queryKey: schedulesOf(of) }),
  });

export const useRemoveSchedule = (of: Mailed) =>
  useMutation({
    mutationFn: (id: string) => remove("report_schedule", id, ""),
    onSuccess: () => queries.invalidateQueries({ queryKey: schedulesOf(of) }),
  });
