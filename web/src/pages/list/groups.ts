import type { Report } from "../../api/lists";
import type { Field, Money } from "../../api/types";
import { quoted } from "../../ui/filter/text";

export interface Sums {
  count: number;
  sums: (Money | string)[][]; // of each field; of money one for each currency
}

export interface Grouped extends Sums {
  value: unknown;
  condition: string; // that the field fulfils in this group: == "won"
}

export const measureOf = (summed: Field[]) => ["count", ...summed.map((f, i) => `sum(${f.name}) as sum${i}`)].join(",");

// groupsOf joins the rows of a report that differ in their currency only, and adds up all of them.
export function groupsOf(report: Report, summed: Field[]): { groups: Grouped[]; all: Sums } {
  const at = (name: string) => report.columns.findIndex((c) => c.name === name);
  const none = (): Sums => ({ count: 0, sums: summed.map(() => []) });
  const all = none();
  const groups = new Map<string, Grouped>();
  for (const row of report.rows) {
    const condition = conditionOf(row[0]);
    const group = groups.get(condition) ?? { ...none(), value: row[0], condition };
    groups.set(condition, group);
    for (const into of [group, all]) {
      into.count += Number(row[at("count")]);
      for (const [i, sums] of into.sums.entries()) add(sums, row[at(`sum${i}`)] as Money | string | null);
    }
  }
  return { groups: [...groups.values()], all };
}

function conditionOf(value: unknown): string {
  if (value === null || value === undefined || value === "") return "== null";
  if (typeof value === "boolean") return `== ${value}`;
  return `== ${quoted(typeof value === "object" ? (value as { id: string }).id : String(value))}`;
}

const currencyOf = (sum: Money | string) => (typeof sum === "object" ? sum.currency : "");
const amountOf = (sum: Money | string) => (typeof sum === "object" ? sum.amount : String(sum));

function add(sums: (Money | string)[], more: Money | string | null) {
  if (more === null || more === undefined) return;
  const at = sums.findIndex((s) => currencyOf(s) === currencyOf(more));
  if (at < 0) {
    sums.push(more);
    return;
  }
  const amount = plus(amountOf(sums[at] as Money | string), amountOf(more));
  sums[at] = typeof more === "object" ? { ...more, amount } : amount;
}

// plus adds decimals exactly, which binary fractions do not.
export function plus(a: string, b: string): string {
  const places = Math.max(...[a, b].map((n) => n.split(".")[1]?.length ?? 0));
  const whole = (n: string) => {
    const [units = "0", part = ""] = n.split(".");
    return BigInt(units + part.padEnd(places, "0"));
  };
  const sum = whole(a) + whole(b);
  const digits = (sum < 0n ? -sum : sum).toString().padStart(places + 1, "0");
  const at = digits.length - places;
  return `${sum < 0n ? "-" : ""}${digits.slice(0, at)}${places ? `.${digits.slice(at)}` : ""}`;
}
