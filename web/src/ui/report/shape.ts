import { i18n } from "@lingui/core";
import type { Bucket, ReportColumn, ReportParams, ReportResult } from "../../api/reports";
import type { Entity, Field, Money, Schema } from "../../api/types";
import { allPathsOf } from "../filter/allPaths";
import { allOf, quoted } from "../filter/text";
import { numberFormat } from "../format";
import { exactCondition } from "../stages";
import { textOf } from "../Value";
import { bucketLabel, cycleLabel, nextBucket } from "./buckets";
import {
  formatGroups,
  formulaOf,
  type Group,
  isPath,
  type Measure,
  parseGroups,
  parseMeasures,
  summedFields,
} from "./measures";

// A Shape is a report result prepared for display, with localized labels.
export interface Shape {
  groups: Header[];
  currency?: Header;
  convertedTo?: string;
  measures: Header[];
  rows: Row[];
  totals: unknown[]; // one per measure
  previousTotals?: unknown[];
  pivot?: Record<"rows" | "columns" | "grand", Total[]>;
  filter: string;
  query: ReportParams;
  amounts: string[]; // the money fields that determine the currency of a row
  computed: boolean; // no filter can select the records of a group, as with a weekday or a cohort
}

export interface Header {
  name?: string; // of the column, for a group
  label: string;
  field: Field; // used to format values
  names?: Map<string, string>; // shown instead of the values, which are codes
  bucket?: Bucket;
  fiscalYearStart?: number; // for a fiscal bucket: the first month, from 1 to 12
  cycle?: ReportColumn["cycle"];
  width?: number; // the values are the lower bounds of ranges
  overlapping?: boolean; // the values are elements of a set, so a record can be in several rows
  percent?: boolean;
  condition?: string; // the filter of a conditional measure
  adds?: boolean; // the values can be summed
  counts?: boolean; // the values are numbers of records
}

// A Total has null for the groups that it spans.
export interface Total {
  groups: unknown[];
  currency: string;
  values: unknown[];
}

export interface Row extends Total {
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
    const source = g.cohort || column.cycle ? undefined : paths.find((f) => f.name === g.path);
    const field = source ?? syntheticField(g.path, column);
    return {
      name: column.name,
      label: groupingLabel(g, paths),
      field: column.overlapping ? { ...field, kind: column.kind } : field,
      overlapping: column.overlapping,
      cycle: column.cycle,
      width: column.width,
      bucket: column.bucket,
      fiscalYearStart: column.fiscal_year_start,
    };
  });
  const filter = result.filter ?? "";
  const currencyOf = (row: unknown[]) => (firstMeasureIndex > groups.length ? String(row[groups.length] ?? "") : "");
  const totalOf = (row: unknown[]): Total => ({
    groups: row.slice(0, groups.length),
    currency: currencyOf(row),
    values: row.slice(firstMeasureIndex),
  });
  const { pivot } = result;
  const amounts = moneyFieldsOf(measures, paths);
  const filterForCurrency = currencyFilter(
    result.currency || result.unsplit ? [] : amounts,
    result.rows.map(currencyOf),
    Boolean(query.having || query.limit),
  );
  const shape: Shape = {
    groups: headers,
    convertedTo: result.currency,
    currency:
      firstMeasureIndex > groups.length
        ? { label: i18n.t("Currency"), field: syntheticField("currency", { name: "", kind: "text" }) }
        : undefined,
    measures: measures.map((m, i) => {
      const column = result.columns[firstMeasureIndex + i] as ReportColumn;
      return {
        label: measureLabel(m, paths),
        field: syntheticField(column.name, column),
        percent: column.percent,
        condition: m.where,
        adds: !m.window && (m.fn === "count" || m.fn === "sum"),
        counts: !m.window && m.fn === "count",
      };
    }),
    rows: result.rows.map((row) => {
      const conditions = [filter, ...headers.map((h, i) => groupFilter(h, groups[i]?.path ?? "", row[i]))];
      return {
        ...totalOf(row),
        filter: allOf(...conditions, filterForCurrency(currencyOf(row))),
        groupFilter: allOf(...conditions),
      };
    }),
    totals: result.totals.slice(firstMeasureIndex),
    pivot: pivot && {
      rows: pivot.rows.map(totalOf),
      columns: pivot.columns.map(totalOf),
      grand: pivot.grand.map(totalOf),
    },
    previousTotals: result.previous_totals?.slice(firstMeasureIndex),
    filter,
    query,
    amounts,
    computed: groups.some((g, i) => g.cohort || headers[i]?.cycle || !isPath(g.path)),
  };
  // The node orders linked records by ID. A running total depends on that order.
  const [first] = headers;
  if (first?.field.kind === "link" && !query.sort && !query.top && !query.measure?.includes("running(")) {
    const names = new Intl.Collator(i18n.locale);
    shape.rows.sort((a, b) => names.compare(formatValue(first, a.groups[0]), formatValue(first, b.groups[0])));
  }
  return shape;
}

export const isTerritory = (header: Header) => header.field.lookup === "territory.code";

export function withTerritoryNames(shape: Shape, territories: { code: string; name: string }[]): Shape {
  const names = new Map(territories.map((t) => [t.code, t.name]));
  return { ...shape, groups: shape.groups.map((h) => (isTerritory(h) ? { ...h, names } : h)) };
}

// A DrillDown selects the records behind a value: with a filter, or if there is none, with a report whose first
// column has their IDs, and whose column n counts them.
export interface DrillDown {
  filter?: string;
  lookup?: ReportParams;
}

// drillDownOf returns the records of a row, or those of them that a measure includes.
export function drillDownOf(shape: Shape, row: Row, measure?: Header): DrillDown {
  const condition = measure?.condition ?? "";
  if (!shape.computed) return { filter: allOf(row.filter, condition) };
  const { entity, filter, period, rate_date } = shape.query;
  const currency = shape.convertedTo ?? "off";
  const groups = parseGroups(shape.query.group).map((g, i) => ({ ...g, name: `g${i}` }));
  const having = shape.groups.map((h, i) => equalsFilter(h.bucket ? "date" : h.field.kind, `g${i}`, row.groups[i]));
  if (row.filter !== row.groupFilter || row.currency) having.push(equalsFilter("text", "currency", row.currency));
  const measures = [
    condition ? `count(where ${condition}) as n` : "count as n",
    ...shape.amounts.map((a) => `max(${a})`),
  ];
  return {
    lookup: {
      entity,
      filter,
      period,
      currency,
      rate_date,
      group: `id, ${formatGroups(groups)}`,
      measure: measures.join(", "),
      having: allOf(...having, "n > 0"),
      limit: 300, // each ID counts toward the user's read quota
    },
  };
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
  const words = measures.flatMap((m) => summedFields(formulaOf(m)));
  return paths.filter((f) => f.money && words.includes(f.name)).map((f) => f.name);
}

// currencyFilter returns a function that maps a currency to the filter for the records in that currency.
// For the currency "", the filter selects the records in none of the report's currencies. partial says that rows
// in other currencies may have been removed.
function currencyFilter(
  moneyFields: string[],
  rowCurrencies: string[],
  partial: boolean,
): (currency: string) => string {
  const currencies = [...new Set(rowCurrencies)];
  const matchCurrency = (currency: string) => moneyFields.map((a) => `${a}.currency == "${currency}"`).join(" || ");
  return (currency) => {
    if (moneyFields.length === 0 || (currencies.length < 2 && !partial)) return "";
    if (partial && !currency) return moneyFields.map((a) => `${a} == null`).join(" && ");
    return currency ? matchCurrency(currency) : `!(${currencies.filter(Boolean).map(matchCurrency).join(" || ")})`;
  };
}

// groupablePaths returns the fields that an entity's records can be grouped by.
export const groupablePaths = (schema: Schema, entity: Entity): Field[] =>
  allPathsOf(schema, entity).filter((f) => !["address", "encrypted"].includes(f.kind));

const syntheticField = (name: string, column: ReportColumn): Field => ({ id: 0, name, label: name, kind: column.kind });

const aliasLabels = (): Record<string, string> => ({
  revenue: i18n.t("Revenue"),
  forecast: i18n.t("Forecast"),
  open: i18n.t("Outstanding"),
  to_date: i18n.t("Total to date"),
  tax: i18n.t("Tax"),
  days_until_due: i18n.t("Days until due"),
  hours: i18n.t("Hours"),
  score: i18n.t("Score"),
});

export function measureLabel(m: Measure, paths: Field[]): string {
  const fieldLabel = (name: string) => paths.find((f) => f.name === name)?.label;
  if (m.name) return aliasLabels()[m.name] ?? fieldLabel(m.name) ?? m.name.replaceAll("_", " ");
  const field = aggregateLabel(m, fieldLabel(m.expression) ?? m.expression) + (m.where ? ` (${m.where})` : "");
  switch (m.window) {
    case "share":
      return i18n.t("{field} (% of total)", { field });
    case "running":
      return i18n.t("{field} (running total)", { field });
    case "previous":
      return i18n.t("{field} (previous period)", { field });
    case "change":
      return i18n.t("{field} (% change)", { field });
    case "retention":
      return i18n.t("{field} (retention)", { field });
    default:
      return field;
  }
}

export function groupingLabel(g: Group, paths: Field[]): string {
  const field =
    paths.find((f) => f.name === g.path)?.label ??
    aliasLabels()[g.name ?? ""] ??
    g.name?.replaceAll("_", " ") ??
    g.path;
  if (!g.cohort) return field;
  return g.cohort.fn === "first"
    ? i18n.t("{field} (first)", { field })
    : i18n.t("{field} (periods since first)", { field });
}

function aggregateLabel(m: Measure, label: string): string {
  if (!m.expression) return i18n.t("Count");
  switch (m.fn) {
    case "count_distinct":
      return i18n.t("Distinct count of {field}", { field: label });
    case "median":
      return i18n.t("Median of {field}", { field: label });
    case "percentile":
      return i18n.t("Percentile {percent} of {field}", { percent: m.percent, field: label });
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
  if (header.names) return header.names.get(String(value)) ?? String(value);
  if (header.cycle) return cycleLabel(header.cycle, Number(value));
  if (header.percent) return formatPercent(value);
  if (header.width && header.name === "days_until_due") return dueLabel(Number(value), header.width);
  if (header.width) return [0, header.width].map((n) => numberFormat({}).format(Number(value) + n)).join(" – <");
  // A computed amount can have fractions of a cent. A group keeps its digits, which distinguish it from the next one.
  if (!header.name && header.field.kind === "decimal" && typeof value === "object") {
    const { amount, currency } = value as Money;
    return numberFormat({ style: "currency", currency }).format(amount as Intl.StringNumericLiteral);
  }
  return header.bucket
    ? bucketLabel(header.bucket, String(value), header.fiscalYearStart)
    : textOf(header.field, value);
}

function dueLabel(first: number, width: number): string {
  const last = first + width - 1;
  return first < 0
    ? i18n.t("{from}–{to} days overdue", { from: -last, to: -first })
    : i18n.t("Due in {from}–{to} days", { from: first, to: last });
}

// formatPercent formats a number in which 100 is the whole.
export const formatPercent = (value: unknown) =>
  value === null || value === undefined
    ? "–"
    : numberFormat({ style: "percent", minimumFractionDigits: 1 }).format(Number(value) / 100);

// currencyLabel returns a function that adds a currency to a name, unless the report has only one.
export function currencyLabel({ rows, pivot }: Shape): (name: string, currency: string) => string {
  const isMixed = new Set([...rows, ...(pivot?.grand ?? [])].map((row) => row.currency)).size > 1;
  return (name, currency) => (isMixed && currency ? `${name} · ${currency}` : name);
}

// groupLabel is formatValue with a label for the group of records that have no value.
export const groupLabel = (header: Header, value: unknown) => formatValue(header, value) || i18n.t("(empty)");

export const numberOf = (value: unknown): number =>
  value && typeof value === "object" ? Number((value as Money).amount) : Number(value ?? 0);

function groupFilter({ field, bucket, width, overlapping }: Header, path: string, value: unknown): string {
  if (overlapping && value !== null) return `${quoted(String(value))} in ${path}`;
  if (width && value !== null) return `${path} >= ${value} && ${path} < ${Number(value) + width}`;
  if (bucket && value) {
    // The node groups instants by the days of the browser's time zone.
    const literal = (day: string) =>
      field.kind === "instant" ? `timestamp("${new Date(`${day}T00:00:00`).toISOString()}")` : `date("${day}")`;
    const day = String(value);
    return `${path} >= ${literal(day)} && ${path} < ${literal(nextBucket(bucket, day))}`;
  }
  const exact = exactCondition(field, value, path);
  return exact ? `${path} ${exact}` : equalsFilter(field.kind, path, value);
}

function equalsFilter(kind: string, path: string, value: unknown): string {
  if (value === null || value === undefined || value === "") return `${path} == null`;
  switch (kind) {
    case "link":
      return `${path} == ${quoted(typeof value === "object" ? (value as { id: string }).id : String(value))}`;
    case "bool":
    case "integer":
      return `${path} == ${value}`;
    case "decimal":
      return typeof value === "object"
        ? `${path} == "${(value as Money).amount} ${(value as Money).currency}" && ${path}.currency == "${(value as Money).currency}"`
        : `${path} == ${value}`;
    case "date":
      return `${path} == date("${value}")`;
    case "instant":
      return `${path} == timestamp("${value}")`;
    default:
      return `${path} == ${quoted(String(value))}`;
  }
}

// compareGroups orders the values of a second group. The rows are ordered by it only within each value of the first.
export function compareGroups({ bucket, field }: Header, a: unknown, b: unknown): number {
  if (bucket) return String(a).localeCompare(String(b));
  if (field.kind === "integer") return Number(a ?? Number.MAX_VALUE) - Number(b ?? Number.MAX_VALUE);
  const position = (value: unknown) => field.options?.findIndex((o) => o.value === value) ?? 0;
  return position(a) - position(b);
}
