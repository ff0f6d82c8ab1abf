import { i18n } from "@lingui/core";
import type { Bucket, ReportColumn, ReportParams, ReportResult } from "../../api/reports";
import type { Entity, Field, Money, Schema } from "../../api/types";
import { pathsOf } from "../filter/paths";
import { allOf, quoted } from "../filter/text";
import { textOf } from "../Value";
import { bucketLabel, nextBucket } from "./buckets";
import { type Measure, parseGroups, parseMeasures } from "./measures";

// A Shape is a report result prepared for display, with localized labels.
export interface Shape {
  groups: Header[];
  currency?: Header;
  measures: Header[];
  rows: Row[];
  totals: unknown[]; // one per measure
  previousTotals?: unknown[];
  filter: string;
}

export interface Header {
  label: string;
  field: Field; // used to format values
  bucket?: Bucket;
  fiscalYearStart?: number; // for a fiscal bucket: the first month, from 1 to 12
  adds?: boolean; // the values can be summed
  counts?: boolean; // the values are numbers of records
}

export interface Row {
  groups: unknown[];
  currency: string;
  values: unknown[];
  filter: string; // selects the records of this row
  groupFilter: string; // selects the records of this row's groups, in all currencies
}

export function shapeOf(schema: Schema, query: ReportParams, result: ReportResult): Shape | undefined {
  const entity = schema.entities.find((e) => e.name === query.entity);
  const groups = parseGroups(query.group);
  const measures = parseMeasures(query.measure);
  const firstMeasureIndex = result.columns.length - measures.length; // the columns are the groups, an optional currency, then the measures
  if (!entity || (firstMeasureIndex !== groups.length && firstMeasureIndex !== groups.length + 1)) return undefined; // the result belongs to a different query
  const paths = groupablePaths(schema, entity);
  const headers = groups.map((g, i): Header => {
    const column = result.columns[i] as ReportColumn;
    const field = paths.find((f) => f.name === g.path) ?? syntheticField(g.path, column);
    return { label: field.label, field, bucket: column.bucket, fiscalYearStart: column.fiscal_year_start };
  });
  const filter = result.filter ?? "";
  const currencyOf = (row: unknown[]) => (firstMeasureIndex > groups.length ? String(row[groups.length] ?? "") : "");
  const filterForCurrency = currencyFilter(
    query.currency ? [] : moneyFieldsOf(measures, paths),
    result.rows.map(currencyOf),
  );
  const shape: Shape = {
    groups: headers,
    currency:
      firstMeasureIndex > groups.length
        ? { label: i18n.t("Currency"), field: syntheticField("currency", { name: "", kind: "text" }) }
        : undefined,
    measures: measures.map((m, i) => {
      const column = result.columns[firstMeasureIndex + i] as ReportColumn;
      return {
        label: measureLabel(m, paths),
        field: syntheticField(column.name, column),
        adds: m.fn === "count" || m.fn === "sum",
        counts: m.fn === "count",
      };
    }),
    rows: result.rows.map((row) => {
      const conditions = [filter, ...headers.map((h, i) => groupFilter(h, groups[i]?.path ?? "", row[i]))];
      return {
        groups: row.slice(0, groups.length),
        currency: currencyOf(row),
        values: row.slice(firstMeasureIndex),
        filter: allOf(...conditions, filterForCurrency(currencyOf(row))),
        groupFilter: allOf(...conditions),
      };
    }),
    totals: result.totals.slice(firstMeasureIndex),
    previousTotals: result.previous_totals?.slice(firstMeasureIndex),
    filter,
  };
  if (!query.sort) sortByOptions(shape);
  return shape;
}

// firstMeasureOf returns the shape for a view that shows only the first measure. If that is a count, and another
// measure has split the rows by currency, it adds those rows up again.
export function firstMeasureOf(shape: Shape): Shape {
  if (!shape.currency || !shape.measures[0]?.counts) return shape;
  const rows = new Map<string, Row>();
  for (const row of shape.rows) {
    const key = JSON.stringify(row.groups);
    const count = numberOf(rows.get(key)?.values[0]) + numberOf(row.values[0]);
    rows.set(key, { ...row, currency: "", values: [count], filter: row.groupFilter });
  }
  return { ...shape, currency: undefined, measures: shape.measures.slice(0, 1), rows: [...rows.values()] };
}

// moneyFieldsOf returns the money fields that the measures use.
function moneyFieldsOf(measures: Measure[], paths: Field[]): string[] {
  const words = measures.flatMap((m) => (m.fn === "count" ? [] : m.expression.split(/[^\w.]+/)));
  return paths.filter((f) => f.money && words.includes(f.name)).map((f) => f.name);
}

// currencyFilter returns a function that maps a currency to the filter for the records in that currency.
// For the currency "", the filter selects the records in none of the report's currencies.
function currencyFilter(moneyFields: string[], rowCurrencies: string[]): (currency: string) => string {
  const currencies = [...new Set(rowCurrencies)];
  // A comparison matches only amounts in the same currency, so ">= 0 or < 0" matches every amount in that
  // currency.
  const matchCurrency = (currency: string) =>
    moneyFields.map((a) => `${a} >= "0 ${currency}" || ${a} < "0 ${currency}"`).join(" || ");
  return (currency) => {
    if (moneyFields.length === 0 || currencies.length < 2) return "";
    return currency ? matchCurrency(currency) : `!(${currencies.filter(Boolean).map(matchCurrency).join(" || ")})`;
  };
}

// sortByOptions sorts choice values in option order instead of alphabetically.
function sortByOptions(shape: Shape) {
  const optionIndex = (header: Header, value: unknown) =>
    header.field.options?.findIndex((o) => o.value === value) ?? 0;
  shape.rows = shape.rows.toSorted((a, b) => {
    for (const [i, header] of shape.groups.entries()) {
      if (!header.field.options?.length) return 0;
      const difference = optionIndex(header, a.groups[i]) - optionIndex(header, b.groups[i]);
      if (difference) return difference;
    }
    return 0;
  });
}

// groupablePaths returns the fields that an entity's records can be grouped by.
export const groupablePaths = (schema: Schema, entity: Entity): Field[] =>
  pathsOf(schema, entity).filter((f) => !["choices", "address", "encrypted"].includes(f.kind));

const syntheticField = (name: string, column: ReportColumn): Field => ({ id: 0, name, label: name, kind: column.kind });

const aliasLabels = (): Record<string, string> => ({
  revenue: i18n.t("Revenue"),
  forecast: i18n.t("Forecast"),
  open: i18n.t("Outstanding"),
  hours: i18n.t("Hours"),
  score: i18n.t("Score"),
});

export function measureLabel(m: Measure, paths: Field[]): string {
  const fieldLabel = (name: string) => paths.find((f) => f.name === name)?.label;
  if (m.name) return aliasLabels()[m.name] ?? fieldLabel(m.name) ?? m.name.replaceAll("_", " ");
  if (!m.expression) return i18n.t("Count");
  const label = fieldLabel(m.expression) ?? m.expression;
  switch (m.fn) {
    case "count":
      return i18n.t("Count of {field}", { field: label });
    case "avg":
      return i18n.t("Average of {field}", { field: label });
    case "min":
      return i18n.t("Minimum of {field}", { field: label });
    case "max":
      return i18n.t("Maximum of {field}", { field: label });
    default:
      return label;
  }
}

// formatValue formats a value in the user's locale.
export function formatValue(header: Header, value: unknown): string {
  if (value === null || value === undefined || value === "") return "";
  return header.bucket
    ? bucketLabel(header.bucket, String(value), header.fiscalYearStart)
    : textOf(header.field, value);
}

// groupLabel is formatValue with a label for the group of records that have no value.
export const groupLabel = (header: Header, value: unknown) => formatValue(header, value) || i18n.t("(empty)");

export const numberOf = (value: unknown): number =>
  value && typeof value === "object" ? Number((value as Money).amount) : Number(value ?? 0);

function groupFilter({ field, bucket }: Header, path: string, value: unknown): string {
  if (value === null || value === undefined || value === "") return `${path} == null`;
  if (bucket) {
    // The node groups instants by the days of the browser's time zone.
    const literal = (day: string) =>
      field.kind === "instant" ? `timestamp("${new Date(`${day}T00:00:00`).toISOString()}")` : `date("${day}")`;
    const day = String(value);
    return `${path} >= ${literal(day)} && ${path} < ${literal(nextBucket(bucket, day))}`;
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
