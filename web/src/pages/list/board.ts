import type { Report } from "../../api/lists";
import type { Entity, Field, Item, Money } from "../../api/types";

export interface ColumnSummary {
  count: number;
  totals: (Money | string)[]; // one for each currency
}

// summarizeColumns returns the count and totals of each board column, keyed by the value that the report
// groups by ("" for no value).
export function summarizeColumns(report: Report | undefined): Map<string, ColumnSummary> {
  const columnIndex = (name: string) => report?.columns.findIndex((c) => c.name === name) ?? -1;
  const summaries = new Map<string, ColumnSummary>();
  for (const row of report?.rows ?? []) {
    const value = String(row[0] ?? "");
    const summary = summaries.get(value) ?? { count: 0, totals: [] };
    const total = row[columnIndex("total")] as Money | string | null | undefined;
    summaries.set(value, {
      count: summary.count + Number(row[columnIndex("count")]),
      totals: total ? [...summary.totals, total] : summary.totals,
    });
  }
  return summaries;
}

// columnValues returns a board's columns: the field's options in order, then any other values in use.
export function columnValues(field: Field, summaries: Map<string, ColumnSummary>): string[] {
  const options = field.options?.map((o) => o.value) ?? [];
  return [...options, ...[...summaries.keys()].filter((v) => !options.includes(v))];
}

// amountField returns the field that a board totals: the first money field, if any.
export const amountField = (entity: Entity) => entity.fields.find((f) => f.money && !f.retired && f.kind === "decimal");

export const choiceValueOf = (item: Item, field: Field) => String(item[field.name] ?? "");
