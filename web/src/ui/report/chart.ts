import type { Money } from "../../api/types";
import { numbers } from "../format";
import { between } from "./buckets";
import { type Head, named, numberOf, type Row, type Shape } from "./shape";

export type ChartKind = "bars" | "line" | "funnel";

// Series stand beside each other: values of the second group, or currencies, which never add up.
export interface Series {
  name: string;
  values: (number | null)[];
  rows: (Row | undefined)[]; // that the values are of
}

export interface Chart {
  labels: string[];
  series: Series[];
  across: boolean; // the labels are times, from left to right
}

// chartOf arranges the first measure by the first group.
export function chartOf(shape: Shape): Chart {
  const [head, second] = shape.groups as [Head, Head?];
  const key = (row: Row) => JSON.stringify(row.groups[0] ?? null);
  const keys = head.bucket
    ? between(
        head.bucket,
        shape.rows.map((r) => r.groups[0]).filter((v) => typeof v === "string"),
      ).map((day) => JSON.stringify(day))
    : [];
  for (const row of shape.rows) if (!keys.includes(key(row))) keys.push(key(row));
  const series = new Map<string, Series>();
  for (const row of shape.rows) {
    const measured = row.currency !== "" || !shape.currency;
    if (!measured && numberOf(row.values[0]) === 0) continue; // records without an amount
    const name = [second && named(second, row.groups[1]), row.currency].filter(Boolean).join(" · ");
    const of = JSON.stringify([row.groups[1], row.currency]); // names may be alike
    let line = series.get(of);
    if (!line) {
      line = { name, values: keys.map(() => (head.bucket ? 0 : null)), rows: keys.map(() => undefined) };
      series.set(of, line);
    }
    const at = keys.indexOf(key(row));
    line.values[at] = numberOf(row.values[0]);
    line.rows[at] = row;
  }
  return {
    labels: keys.map((k) => named(head, JSON.parse(k))),
    series: [...series.values()],
    across: head.bucket !== undefined,
  };
}

// short writes a number where there is little room.
export const short = (n: number) => numbers({ notation: "compact", maximumFractionDigits: 1 }).format(n);

// round writes an amount without its cents if it is large, other numbers with two decimals at most.
export function round(value: unknown): string {
  if (value === null || value === undefined) return "–";
  const n = numberOf(value);
  if (typeof value !== "object") return numbers({ maximumFractionDigits: 2 }).format(n);
  const { currency } = value as Money;
  const digits = Math.abs(n) >= 1000 ? 0 : 2;
  return numbers({
    style: "currency",
    currency,
    minimumFractionDigits: digits,
    maximumFractionDigits: digits,
  }).format(n);
}
