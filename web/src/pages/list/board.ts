import type { Report } from "../../api/lists";
import type { Entity, Field, Item, Money } from "../../api/types";

export interface Sum {
  count: number;
  totals: (Money | string)[]; // one for each currency
}

// sumsOf are the counts and totals of a report by the values of its first column, "" for none.
export function sumsOf(report: Report | undefined): Map<string, Sum> {
  const at = (name: string) => report?.columns.findIndex((c) => c.name === name) ?? -1;
  const sums = new Map<string, Sum>();
  for (const row of report?.rows ?? []) {
    const value = String(row[0] ?? "");
    const sum = sums.get(value) ?? { count: 0, totals: [] };
    const total = row[at("total")] as Money | string | null | undefined;
    sums.set(value, {
      count: sum.count + Number(row[at("count")]),
      totals: total ? [...sum.totals, total] : sum.totals,
    });
  }
  return sums;
}

// valuesOf are the columns of a board: the options in their order, then what stands beside them.
export function valuesOf(field: Field, sums: Map<string, Sum>): string[] {
  const options = field.options?.map((o) => o.value) ?? [];
  return [...options, ...[...sums.keys()].filter((v) => !options.includes(v))];
}

// summed is the field whose values a board adds up: the first amount of money, if there is one.
export const summed = (entity: Entity) => entity.fields.find((f) => f.money && !f.retired && f.kind === "decimal");

export const valueIn = (item: Item, field: Field) => String(item[field.name] ?? "");
