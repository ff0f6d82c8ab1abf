import { i18n } from "@lingui/core";
import { expect, test } from "vitest";
import type { ReportColumn, ReportResult } from "../../api/reports";
import type { Schema } from "../../api/types";
import { chartOf } from "./chart";
import { crosstabOf } from "./crosstab";
import { formatValue, type Header, type Shape, shapeOf } from "./shape";

i18n.loadAndActivate({ locale: "en", messages: {} });

const fields = [
  { name: "stage", label: "Stage", kind: "text" },
  { name: "account", label: "Account", kind: "link", target: "account" },
  { name: "tags", label: "Tags", kind: "choices", options: [{ value: "vip", label: "VIP" }] },
  { name: "amount", label: "Amount", kind: "decimal", money: true },
];
const schema = { entities: [{ name: "opportunity", fields }] } as unknown as Schema;

function shape(group: string, measure: string, rows: ReportResult["rows"], currency?: string): Shape {
  const columns = (rows[0] ?? []).map((): ReportColumn => ({ name: "", kind: "text" }));
  const query = { entity: "opportunity", group, measure, currency };
  return shapeOf(schema, query, { columns, rows, totals: [], mixed: 0 }) as Shape;
}

test("a row in one currency drills down to the records in that currency", () => {
  const rows = [
    ["won", "EUR", 1],
    ["won", "USD", 2],
    ["won", null, null],
  ];
  const [euros, dollars] = ['amount.currency == "EUR"', 'amount.currency == "USD"'];
  expect(shape("stage", "sum(amount*2)", rows).rows.map((r) => r.filter)).toEqual([
    `(stage == "won") && (${euros})`,
    `(stage == "won") && (${dollars})`,
    `(stage == "won") && (!(${euros} || ${dollars}))`,
  ]);
  expect(shape("stage", "sum(amount)", rows.slice(0, 1), "EUR").rows[0]?.filter).toBe('stage == "won"');
});

test("two customers with the same name keep separate values", () => {
  const a = { id: "a", title: "Smith" };
  const b = { id: "b", title: "Smith" };
  const byRow = shape("account,stage", "count", [
    [a, "won", 1],
    [b, "won", 2],
  ]);
  const byColumn = shape("stage,account", "count", [
    ["won", a, 1],
    ["won", b, 2],
  ]);
  const cells = (report: Shape) => crosstabOf(report).lines.map((line) => line.cells.map((row) => row?.values[0]));
  expect(cells(byRow)).toEqual([[1], [2]]);
  expect(cells(byColumn)).toEqual([[1, 2]]);
  expect(chartOf(byColumn).series.map((s) => s.values)).toEqual([[1], [2]]);
});

test("a chart of counts includes the records of every currency", () => {
  const chart = chartOf(
    shape("stage", "count, sum(amount)", [
      ["new", "EUR", 2, 10],
      ["new", "USD", 3, 20],
      ["new", null, 1, null],
      ["won", "USD", 4, 30],
    ]),
  );
  expect(chart.series.map((s) => s.values)).toEqual([[6, 4]]);
  expect(chart.series[0]?.rows[0]?.filter).toBe('stage == "new"');
});

test("a month without records has a count of 0 and no average", () => {
  const valuesOf = (measure: string) => {
    const report = shape("stage", measure, [
      ["2026-01-01", 4],
      ["2026-03-01", 5],
    ]);
    report.groups = report.groups.map((g) => ({ ...g, bucket: "month" }));
    return chartOf(report).series[0]?.values;
  };
  expect(valuesOf("count")).toEqual([4, 0, 5]);
  expect(valuesOf("avg(amount)")).toEqual([4, null, 5]);
});

test("an element of a set has its label, and drills down to the records that contain it", () => {
  const columns: ReportColumn[] = [
    { name: "tags", kind: "choice", overlapping: true },
    { name: "count", kind: "integer" },
  ];
  const result = {
    columns,
    rows: [
      [null, 1],
      ["vip", 2],
    ],
    totals: [null, 3],
    mixed: 0,
  };
  const byTag = shapeOf(schema, { entity: "opportunity", group: "tags", measure: "count" }, result) as Shape;
  expect(byTag.rows.map((r) => r.filter)).toEqual(["tags == null", '"vip" in tags']);
  expect(chartOf(byTag).labels).toEqual(["(empty)", "VIP"]);
});

test("the series of a chart are in the order of their options, even if the first label lacks one", () => {
  const report = shape("account, stage", "count", [
    [{ id: "a", title: "Alder" }, "won", 1],
    [{ id: "b", title: "Birch" }, "new", 2],
    [{ id: "b", title: "Birch" }, "won", 3],
  ]);
  const options = [{ value: "new" }, { value: "won" }];
  report.groups = report.groups.map((g, i) => (i ? { ...g, field: { ...g.field, options } } : g));
  expect(chartOf(report).series.map((s) => s.values)).toEqual([
    [null, 2],
    [1, 3],
  ]);
});

test("a pivot table has totals for each currency, which it names only if there are several", () => {
  const linesFor = (currencies: string[]) => {
    const each = (...rows: [string | null, string | null, number][]) =>
      currencies.flatMap((c) => rows.map(([a, b, n]) => [a, b, c, n]));
    const result = {
      columns: ["stage", "source", "currency", "avg"].map((name): ReportColumn => ({ name, kind: "text" })),
      rows: each(["new", null, 1], ["new", "vip", 4]),
      pivot: {
        rows: each(["new", null, 3]),
        columns: each([null, "vip", 4], [null, null, 1]),
        grand: each([null, null, 3]),
      },
      totals: [],
      mixed: 0,
    };
    const query = { entity: "opportunity", group: "stage, source", measure: "avg(amount)" };
    const { lines, totals } = crosstabOf(shapeOf(schema, query, result) as Shape);
    return [...lines, ...totals].map((l) => `${l.name}: ${[...l.cells, l.total].map((cell) => cell?.values[0])}`);
  };
  expect(linesFor(["SEK"])).toEqual(["new: 1,4,3", "Total: 1,4,3"]);
  expect(linesFor(["EUR", "SEK"])).toEqual([
    "new · EUR: 1,4,3",
    "new · SEK: 1,4,3",
    "Total · EUR: 1,4,3",
    "Total · SEK: 1,4,3",
  ]);
});

test("an aging report words its ranges, and orders the customers by name", () => {
  const query = { entity: "opportunity", group: "account, (due_date-today):30 as days_until_due", measure: "count" };
  const columns: ReportColumn[] = [
    { name: "account", kind: "link" },
    { name: "days_until_due", kind: "integer", width: 30 },
    { name: "count", kind: "integer" },
  ];
  const rows = [
    [{ id: "a", title: "Zeta" }, -30, 1],
    [{ id: "b", title: "École" }, 0, 1],
  ];
  const table = crosstabOf(shapeOf(schema, query, { columns, rows, totals: [], mixed: 0 }) as Shape);
  expect(table.columns.map((c) => c.name)).toEqual(["1–30 days overdue", "Due in 0–29 days"]);
  expect(table.lines.map((line) => line.name)).toEqual(["École", "Zeta"]);
});

test("a measure is rounded to the digits of its currency, but a group is not", () => {
  const measure: Header = { label: "Amount", field: { id: 0, name: "amount", label: "Amount", kind: "decimal" } };
  expect(formatValue(measure, { amount: "5399.994", currency: "EUR" })).toBe("€5,399.99");
  expect(formatValue(measure, { amount: "5399.6", currency: "JPY" })).toBe("¥5,400");
  expect(formatValue({ ...measure, name: "amount" }, { amount: "0.125", currency: "EUR" })).toBe("€0.125");
});
