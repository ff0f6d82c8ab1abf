import type { Report } from "../../api/lists";
import type { Field, Money } from "../../api/types";
import { quoted } from "../../ui/filter/text";

export interface Sums {
  count: number;
  sums: (Money | string)[][]; // per field; a money field has one sum per currency
}

export interface GroupTotals extends Sums {
  value: unknown;
  condition: string; // operator and value that select this group when appended to the field name, such as == "won"
}

export const measureOf = (summedFields: Field[]) =>
  ["count", ...summedFields.map((f, i) => `sum(${f.name}) as sum${i}`)].join(",");

// groupsOf returns the totals of each group in a report, and the grand total. The report has one row per
// group and currency, so it merges the rows of each group.
export function groupsOf(report: Report, summedFields: Field[]): { groups: GroupTotals[]; grandTotal: Sums } {
  const columnIndex = (name: string) => report.columns.findIndex((c) => c.name === name);
  const emptySums = (): Sums => ({ count: 0, sums: summedFields.map(() => []) });
  const grandTotal = emptySums();
  const groups = new Map<string, GroupTotals>();
  for (const row of report.rows) {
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
