import { useQuery } from "@tanstack/react-query";
import { api, fetchPage } from "../../api/client";
import { useEntity, useSchema } from "../../api/hooks";
import type { Item, RecordRef } from "../../api/types";

// OpenCase is an open case with its next SLA target.
export interface OpenCase extends Item {
  due?: string; // timestamp; undefined if there is no SLA target or the case is waiting on the customer
  nextStep: "respond" | "resolve" | "wait";
}

const fields = "number,subject,status,priority,account,queue,owner,respond_by,resolve_by,responded_at";

// toOpenCase adds the next SLA target to a case: first the response, then the resolution. No resolution is
// due while the case is waiting on the customer.
export function toOpenCase(item: Item): OpenCase {
  if (!item.responded_at && item.respond_by) return { ...item, due: String(item.respond_by), nextStep: "respond" };
  if (item.status === "pending") return { ...item, nextStep: "wait" };
  return {
    ...item,
    due: item.resolve_by ? String(item.resolve_by) : undefined,
    nextStep: item.responded_at ? "resolve" : "respond",
  };
}

const priorityOrder = ["urgent", "high", "normal", "low"];

// compareByDueDate orders cases by due date, then priority, then age. Cases waiting on the customer come
// last.
export function compareByDueDate(a: OpenCase, b: OpenCase): number {
  const waitingOrder = Number(a.nextStep === "wait") - Number(b.nextStep === "wait");
  const due = (a.due ? Date.parse(a.due) : 9e15) - (b.due ? Date.parse(b.due) : 9e15);
  const priority = priorityOrder.indexOf(String(a.priority)) - priorityOrder.indexOf(String(b.priority));
  return waitingOrder || due || priority || String(a.created_at).localeCompare(String(b.created_at));
}

export const maxCases = 500;

export function useOpenCases() {
  const filter = useEntity("case")?.work?.open;
  return useQuery({
    queryKey: ["list", "case", "desk", filter],
    enabled: useSchema().isSuccess,
    queryFn: async ({ signal }) => {
      const response = await fetchPage("case", { filter, fields, expand: "account,queue", limit: maxCases }, signal);
      return {
        cases: response.items.map(toOpenCase).sort(compareByDueDate),
        count: response.count ?? response.items.length,
      };
    },
  });
}

// fillPlaceholders replaces {customer}, {number} and {agent} in a saved reply. A placeholder without a value stays, so
// that the agent notices it.
export const fillPlaceholders = (text: string, values: Record<string, unknown>): string =>
  text.replace(/\{(customer|number|agent)\}/g, (placeholder, name) => String(values[name] ?? placeholder));

// useArticles searches for articles. If the query is empty, it lists published articles.
export const useArticles = (query: string, enabled: boolean) =>
  useQuery({
    queryKey: ["list", "article", "insert", query],
    queryFn: async ({ signal }) => {
      if (query) return (await api.get("/search", { query: { q: query, entity: "article", limit: 8 }, signal })).items;
      const response = await fetchPage(
        "article",
        { filter: 'status == "published"', fields: "title", limit: 8 },
        signal,
      );
      return response.items.map((item): RecordRef => ({ id: item.id, title: String(item.title) }));
    },
    enabled: enabled,
  });
