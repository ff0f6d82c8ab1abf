import { i18n } from "@lingui/core";
import type { Asked, Bucket, Column, Result } from "../../api/reports";
import type { Entity, Field, Money, Schema } from "../../api/types";
import { pathsOf } from "../filter/paths";
import { all, quoted } from "../filter/text";
import { textOf } from "../Value";
import { after, called } from "./buckets";
import { groupsOf, type Measure, measuresOf } from "./measures";

// A Shape is what a report gives, in the words of its reader.
export interface Shape {
  groups: Head[];
  currency?: Head;
  measures: Head[];
  rows: Row[];
  totals: unknown[]; // of measures
  before?: unknown[];
  filter: string;
}

export interface Head {
  label: string;
  field: Field; // by which values are written
  bucket?: Bucket;
  adds?: boolean; // numbers that can be added up
}

export interface Row {
  groups: unknown[];
  currency: string;
  values: unknown[];
  filter: string; // of just its records
}

export function shapeOf(schema: Schema, asked: Asked, result: Result): Shape | undefined {
  const entity = schema.entities.find((e) => e.name === asked.entity);
  const groups = groupsOf(asked.group);
  const measures = measuresOf(asked.measure);
  const first = result.columns.length - measures.length; // of the measures
  if (!entity || (first !== groups.length && first !== groups.length + 1)) return undefined; // of another question
  const paths = groupablePaths(schema, entity);
  const heads = groups.map((g, i): Head => {
    const column = result.columns[i] as Column;
    const field = paths.find((f) => f.name === g.path) ?? plain(g.path, column);
    return { label: field.label, field, bucket: column.bucket };
  });
  const filter = result.filter ?? "";
  const currencyOf = (row: unknown[]) => (first > groups.length ? String(row[groups.length] ?? "") : "");
  const inCurrency = currencyFilter(asked.currency ? [] : amountsOf(measures, paths), result.rows.map(currencyOf));
  const shape: Shape = {
    groups: heads,
    currency:
      first > groups.length
        ? { label: i18n.t("Currency"), field: plain("currency", { name: "", kind: "text" }) }
        : undefined,
    measures: measures.map((m, i) => {
      const column = result.columns[first + i] as Column;
      return {
        label: measureLabel(m, paths),
        field: plain(column.name, column),
        adds: m.fn === "count" || m.fn === "sum",
      };
    }),
    rows: result.rows.map((row) => ({
      groups: row.slice(0, groups.length),
      currency: currencyOf(row),
      values: row.slice(first),
      filter: all(
        filter,
        ...heads.map((h, i) => condition(h, groups[i]?.path ?? "", row[i])),
        inCurrency(currencyOf(row)),
      ),
    })),
    totals: result.totals.slice(first),
    before: result.before?.slice(first),
    filter,
  };
  if (!asked.sort) inOrder(shape);
  return shape;
}

// amountsOf are the fields of money that measures are of.
function amountsOf(measures: Measure[], paths: Field[]): string[] {
  const words = measures.flatMap((m) => (m.fn === "count" ? [] : m.of.split(/[^\w.]+/)));
  return paths.filter((f) => f.money && words.includes(f.name)).map((f) => f.name);
}

// currencyFilter returns how to tell the records of a row from those of the other currencies that a report has.
function currencyFilter(amounts: string[], ofRows: string[]): (currency: string) => string {
  const currencies = [...new Set(ofRows)];
  // Amounts compare only with those of their own currency.
  const of = (currency: string) => amounts.map((a) => `${a} >= "0 ${currency}" || ${a} < "0 ${currency}"`).join(" || ");
  return (currency) => {
    if (amounts.length === 0 || currencies.length < 2) return "";
    return currency ? of(currency) : `!(${currencies.filter(Boolean).map(of).join(" || ")})`;
  };
}

// inOrder has choices stand as they follow each other, not by the alphabet.
function inOrder(shape: Shape) {
  const place = (head: Head, value: unknown) => head.field.options?.findIndex((o) => o.value === value) ?? 0;
  shape.rows = shape.rows.toSorted((a, b) => {
    for (const [i, head] of shape.groups.entries()) {
      if (!head.field.options?.length) return 0;
      const by = place(head, a.groups[i]) - place(head, b.groups[i]);
      if (by) return by;
    }
    return 0;
  });
}

// groupablePaths are what records of an entity can be grouped by.
export const groupablePaths = (schema: Schema, entity: Entity): Field[] =>
  pathsOf(schema, entity).filter((f) => !["choices", "address", "sealed"].includes(f.kind));

const plain = (name: string, column: Column): Field => ({ id: 0, name, label: name, kind: column.kind });

const words = (): Record<string, string> => ({
  revenue: i18n.t("Revenue"),
  forecast: i18n.t("Forecast"),
  open: i18n.t("Open"),
  hours: i18n.t("Hours"),
  score: i18n.t("Score"),
});

export function measureLabel(m: Measure, paths: Field[]): string {
  const known = (name: string) => paths.find((f) => f.name === name)?.label;
  if (m.name) return words()[m.name] ?? known(m.name) ?? m.name.replaceAll("_", " ");
  if (!m.of) return i18n.t("Number");
  const of = known(m.of) ?? m.of;
  switch (m.fn) {
    case "count":
      return i18n.t("{field}: how many", { field: of });
    case "avg":
      return i18n.t("{field}: average", { field: of });
    case "min":
      return i18n.t("{field}: least", { field: of });
    case "max":
      return i18n.t("{field}: most", { field: of });
    default:
      return of;
  }
}

// written is a value as its reader writes it.
export function written(head: Head, value: unknown): string {
  if (value === null || value === undefined || value === "") return "";
  return head.bucket ? called(head.bucket, String(value)) : textOf(head.field, value);
}

// named is written for a group, which may be that of records without a value.
export const named = (head: Head, value: unknown) => written(head, value) || i18n.t("(empty)");

export const numberOf = (value: unknown): number =>
  value && typeof value === "object" ? Number((value as Money).amount) : Number(value ?? 0);

function condition({ field, bucket }: Head, path: string, value: unknown): string {
  if (value === null || value === undefined || value === "") return `${path} == null`;
  if (bucket) {
    const of = (day: string) => (field.kind === "instant" ? `timestamp("${day}T00:00:00Z")` : `date("${day}")`);
    const day = String(value);
    return `${path} >= ${of(day)} && ${path} < ${of(after(bucket, day))}`;
  }
  switch (field.kind) {
    case "link":
      return `${path} == ${quoted(typeof value === "object" ? (value as { id: string }).id : String(value))}`;
    case "bool":
    case "integer":
      return `${path} == ${value}`;
    case "decimal":
      return typeof value === "object"
        ? `${path} == "${(value as Money).amount} ${(value as Money).currency}"`
        : `${path} == ${value}`;
    case "date":
      return `${path} == date("${value}")`;
    case "instant":
      return `${path} == timestamp("${value}")`;
    default:
      return `${path} == ${quoted(String(value))}`;
  }
}
