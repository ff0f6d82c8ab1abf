import { useLocalStorage } from "@mantine/hooks";
import { useQuery } from "@tanstack/react-query";
import { get, page } from "../../api/client";
import type { Api, Money } from "../../api/types";

// A Duty is something that is to be done by some time.
export type Duty = Api["Duty"];

export type Whose = "mine" | "branch";

// useWhose is whose work the page shows.
export const useWhose = () =>
  useLocalStorage<Whose>({ key: "tradepost.whose", defaultValue: "mine", getInitialValueInEffect: false });

const open = 'forecast_category != "Closed" && forecast_category != "Omitted"';
const of = (actor?: string) => (actor ? `owner.email == ${JSON.stringify(actor)} && ${open}` : open);

// The three take an e-mail address, or nothing for everybody's.

export const useDuties = (actor?: string) =>
  useQuery({
    queryKey: ["list", "activity", "agenda", actor],
    queryFn: ({ signal }) => get("agenda", { user: actor }, signal),
    select: (agenda) => agenda.items,
  });

export const useOpportunities = (actor?: string) =>
  useQuery({
    queryKey: ["list", "opportunity", "open", actor],
    queryFn: ({ signal }) =>
      page(
        "opportunity",
        {
          filter: of(actor),
          sort: "close_date",
          limit: 8,
          expand: "account",
          fields: "name,account,amount,close_date,stage",
        },
        signal,
      ),
  });

// A Step is how much is in a stage, in one currency.
export interface Step {
  stage: string;
  count: number;
  sum: Money;
}

export const useSteps = (actor?: string) =>
  useQuery({
    queryKey: ["list", "opportunity", "steps", actor],
    queryFn: ({ signal }) =>
      get(
        "reports",
        { entity: "opportunity", group: "stage", measure: "count,sum(amount)", filter: of(actor) },
        signal,
      ),
    select: (report) => (report.rows as StageRow[]).map(steps),
  });

// The columns of a report follow from its query, so the document cannot give their types.
type StageRow = [stage: string, currency: string, count: number, sum: Money | null];

const steps = ([stage, currency, count, sum]: StageRow): Step => ({
  stage,
  count,
  sum: sum ?? { amount: "0", currency: currency ?? "" },
});

// sums adds what is in all stages, apart for each currency, the largest first.
export function sums(all: Step[]): Money[] {
  const by = new Map<string, number>();
  for (const { sum } of all) {
    if (sum.currency) by.set(sum.currency, (by.get(sum.currency) ?? 0) + Number(sum.amount));
  }
  return [...by].sort(([, a], [, b]) => b - a).map(([currency, amount]) => ({ amount: amount.toFixed(2), currency }));
}
