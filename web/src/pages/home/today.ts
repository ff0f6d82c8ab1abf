import { useLocalStorage } from "@mantine/hooks";
import { useQuery } from "@tanstack/react-query";
import { fetchPage, get } from "../../api/client";
import type { Api, Money } from "../../api/types";

// A Todo is a task, reminder or SLA target with a due date.
export type Todo = Api["AgendaItem"];

export type OwnerFilter = "mine" | "branch";

// useOwnerFilter stores whether the page shows the user's own work or the entire branch's.
export const useOwnerFilter = () =>
  useLocalStorage<OwnerFilter>({ key: "tradepost.whose", defaultValue: "mine", getInitialValueInEffect: false });

const openCondition = 'forecast_category != "Closed" && forecast_category != "Omitted"';
const openFilter = (actor?: string) =>
  actor ? `owner.email == ${JSON.stringify(actor)} && ${openCondition}` : openCondition;

// useTodos, useOpenOpportunities and useStageTotals take the owner's email address, or undefined for all
// owners.

export const useTodos = (actor?: string) =>
  useQuery({
    queryKey: ["list", "activity", "agenda", actor],
    queryFn: ({ signal }) => get("agenda", { user: actor }, signal),
    select: (agenda) => agenda.items,
  });

export const useOpenOpportunities = (actor?: string) =>
  useQuery({
    queryKey: ["list", "opportunity", "open", actor],
    queryFn: ({ signal }) =>
      fetchPage(
        "opportunity",
        {
          filter: openFilter(actor),
          sort: "close_date",
          limit: 8,
          expand: "account",
          fields: "name,account,amount,close_date,stage",
        },
        signal,
      ),
  });

// A StageTotal is the count and amount of the opportunities in one stage and currency. The currency is
// empty for the opportunities without an amount.
export interface StageTotal {
  stage: string;
  count: number;
  sum: Money;
}

export const useStageTotals = (actor?: string) =>
  useQuery({
    queryKey: ["list", "opportunity", "steps", actor],
    queryFn: ({ signal }) =>
      get(
        "reports",
        { entity: "opportunity", group: "stage", measure: "count,sum(amount)", filter: openFilter(actor) },
        signal,
      ),
    select: (report) => (report.rows as StageRow[]).map(toStageTotal),
  });

// A StageRow is a row of the report that useStageTotals requests. It is declared here because a report's
// columns depend on its query, so the OpenAPI document has no type for them.
type StageRow = [stage: string, currency: string, count: number, sum: Money | null];

const toStageTotal = ([stage, currency, count, sum]: StageRow): StageTotal => ({
  stage,
  count,
  sum: sum ?? { amount: "0", currency: currency ?? "" },
});

// totalsByCurrency adds up all stages per currency, largest total first.
export function totalsByCurrency(stages: StageTotal[]): Money[] {
  const totals = new Map<string, number>();
  for (const { sum } of stages) {
    if (sum.currency) totals.set(sum.currency, (totals.get(sum.currency) ?? 0) + Number(sum.amount));
  }
  return [...totals]
    .sort(([, a], [, b]) => b - a)
    .map(([currency, amount]) => ({ amount: amount.toFixed(2), currency }));
}
