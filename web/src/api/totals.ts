import { allOf, quoted } from "../ui/filter/text";
import { useCompanyCurrency, useEntity } from "./hooks";
import { type Report, useReport } from "./lists";
import type { Entity, Field, Money } from "./types";

export interface Sums {
  count: number;
  sums: (Money | string)[][]; // per field; a money field has one sum per currency
  leftOut?: { records: number; currencies: string[] }; // counted, but not in the sums, for lack of an exchange rate
}

export interface GroupTotals extends Sums {
  value: unknown;
  condition: string; // operator and value that select this group when appended to the field name, such as == "won"
}

export interface Totals {
  groups: GroupTotals[];
  grandTotal: Sums;
  convertedTo?: string; // the currency that the amounts were converted to
  canceled?: number; // void or canceled documents that are counted, but not in the sums
}

interface TotalsParams {
  entity: string;
  filter: string;
  fields: Field[]; // the fields to sum
  group?: string;
  except?: string; // the value of a group to leave out
  alwaysConvert?: boolean; // also convert a single foreign currency, as a dashboard does
}

// useTotals counts and sums the records that match a filter. Amounts in several currencies are converted to the
// organization's currency. Records without a rate are counted, but left out of the sums.
export function useTotals({ entity, filter, fields, group, except, alwaysConvert }: TotalsParams, enabled = true) {
  const params = { entity, filter, group, measure: measureOf(fields), expand: "*" } as const;
  const report = useReport({ ...params, currency: "off" }, enabled);
  const exact = report.data && !report.isPlaceholderData ? groupsOf(report.data, fields, except) : undefined;
  const currency = useCompanyCurrency();
  const isForeign = (sum: Money | string) => typeof sum === "object" && sum.currency !== currency;
  const convert =
    currency !== "" &&
    (exact?.grandTotal.sums.some((sums) => sums.length > 1 || (alwaysConvert && sums.some(isForeign))) ?? false);
  const { data: converted, isPlaceholderData, isFetching, error } = useReport({ ...params, currency }, convert);
  let totals: Totals | undefined = exact;
  if (convert && (isPlaceholderData || !converted)) totals = isFetching && !error ? undefined : exact;
  else if (convert && converted && exact) {
    const unrated = converted.missing_rates?.map((m) => m.currency) ?? [];
    totals = withConvertedSums(exact, groupsOf(converted, fields, except), currency, unrated);
  }
  return { totals, error: report.error, refetch: report.refetch };
}

const canceledStatuses: Record<string, string> = { invoice: "void", credit_note: "void", order: "cancelled" };

// useListTotals is like useTotals, but leaves void and canceled documents out of the sums.
export function useListTotals(params: TotalsParams, enabled = true) {
  const hasStatus = useEntity(params.entity)?.fields.some((f) => f.name === "status");
  const status = hasStatus && params.fields.length > 0 && canceledStatuses[params.entity];
  // One report by status has both totals, unless the list is grouped by another field.
  const group = params.group || (status ? "status" : undefined);
  const withoutStatus =
    status &&
    (group === "status" ? { except: status } : { filter: allOf(params.filter, `status != ${quoted(status)}`) });
  const all = useTotals({ ...params, group }, enabled);
  const valid = useTotals({ ...params, group, ...withoutStatus }, enabled);
  return {
    totals: all.totals && valid.totals && withoutCanceled(all.totals, valid.totals),
    error: all.error ?? valid.error,
    refetch: () => Promise.all([all.refetch(), valid.refetch()]),
  };
}

// withoutCanceled returns the groups and counts of all with the sums of valid. A list of only canceled documents
// keeps its sums.
export function withoutCanceled(all: Totals, valid: Totals): Totals {
  const canceled = all.grandTotal.count - valid.grandTotal.count;
  if (canceled <= 0 || valid.grandTotal.count === 0) return all;
  const merge = <T extends Sums>(counted: T, summed?: Sums): T => ({
    ...counted,
    sums: summed?.sums ?? counted.sums.map(() => []),
    leftOut: summed?.leftOut,
  });
  const groups = new Map(valid.groups.map((g) => [g.condition, g]));
  return {
    groups: all.groups.map((g) => merge(g, groups.get(g.condition))),
    grandTotal: merge(all.grandTotal, valid.grandTotal),
    convertedTo: valid.convertedTo,
    canceled,
  };
}

// withConvertedSums returns the groups and counts of exact with the sums of converted, which lacks the records that
// have no rate. unrated lists the currencies of those.
export function withConvertedSums(exact: Totals, converted: Totals, currency: string, unrated: string[]): Totals {
  const merge = <T extends Sums>(all: T, rated?: Sums): T => {
    const records = all.count - (rated?.count ?? 0);
    const currencies = unrated.filter((c) => all.sums.flat().some((sum) => currencyOf(sum) === c));
    const leftOut = records > 0 && currencies.length > 0 ? { records, currencies } : undefined;
    return { ...all, sums: rated?.sums ?? all.sums.map(() => []), leftOut };
  };
  const groups = new Map(converted.groups.map((g) => [g.condition, g]));
  return {
    groups: exact.groups.map((g) => merge(g, groups.get(g.condition))),
    grandTotal: merge(exact.grandTotal, converted.grandTotal),
    convertedTo: currency,
  };
}

// isAdditive reports whether a field holds amounts whose sum means something, unlike prices.
export const isAdditive = (f: Field) => f.money === true && !["unit_price", "price", "cost"].includes(f.name);

// amountField returns the field that represents the value of an entity's records: the first amount on their cards.
export const amountField = (entity: Entity): Field | undefined =>
  entity.effective_layout.card
    ?.map((name) => entity.fields.find((f) => f.name === name))
    .find((f) => f && isAdditive(f));

const measureOf = (summedFields: Field[]) =>
  ["count", ...summedFields.map((f, i) => `sum(${f.name}) as sum${i}`)].join(",");

// groupsOf returns the totals of each group in a report, and the grand total. The report has one row per
// group and currency, so it merges the rows of each group. It skips the group whose value is except.
export function groupsOf(report: Report, summedFields: Field[], except?: string): Totals {
  const columnIndex = (name: string) => report.columns.findIndex((c) => c.name === name);
  const emptySums = (): Sums => ({ count: 0, sums: summedFields.map(() => []) });
  const grandTotal = emptySums();
  const groups = new Map<string, GroupTotals>();
  for (const row of report.rows) {
    if (except && row[0] === except) continue;
    const condition = conditionOf(row[0]);
    const group = groups.get(condition) ?? { ...emptySums(), value: row[0], condition };
    groups.set(condition, group);
    for (const totals of [group, grandTotal]) {
      totals.count += Number(row[columnIndex("count")]);
      for (const [i, sums] of totals.sums.entries())
        addToSums(sums, row[columnIndex(`sum${i}`)] as Money | string | null);
    }
  }
  return { groups: [...groups.values()], grandTotal };
}

function conditionOf(value: unknown): string {
  if (value === null || value === undefined || value === "") return "== null";
  if (typeof value === "boolean") return `== ${value}`;
  return `== ${quoted(typeof value === "object" ? (value as { id: string }).id : String(value))}`;
}

const currencyOf = (sum: Money | string) => (typeof sum === "object" ? sum.currency : "");
const amountOf = (sum: Money | string) => (typeof sum === "object" ? sum.amount : String(sum));

function addToSums(sums: (Money | string)[], addend: Money | string | null) {
  if (addend === null || addend === undefined) return;
  const index = sums.findIndex((s) => currencyOf(s) === currencyOf(addend));
  if (index < 0) {
    sums.push(addend);
    return;
  }
  const amount = addDecimals(amountOf(sums[index] as Money | string), amountOf(addend));
  sums[index] = typeof addend === "object" ? { ...addend, amount } : amount;
}

// addDecimals adds two decimal strings exactly, avoiding floating-point errors.
export function addDecimals(a: string, b: string): string {
  const places = Math.max(...[a, b].map((n) => n.split(".")[1]?.length ?? 0));
  const toScaledInteger = (n: string) => {
    const [units = "0", fraction = ""] = n.split(".");
    return BigInt(units + fraction.padEnd(places, "0"));
  };
  const sum = toScaledInteger(a) + toScaledInteger(b);
  const digits = (sum < 0n ? -sum : sum).toString().padStart(places + 1, "0");
  const point = digits.length - places;
  return `${sum < 0n ? "-" : ""}${digits.slice(0, point)}${places ? `.${digits.slice(point)}` : ""}`;
}
