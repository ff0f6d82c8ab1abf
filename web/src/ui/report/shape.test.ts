import { i18n } from "@lingui/core";
import { expect, test } from "vitest";
import type { Column, Result } from "../../api/reports";
import type { Schema } from "../../api/types";
import { chartOf } from "./chart";
import { crossOf } from "./cross";
import { type Shape, shapeOf } from "./shape";

i18n.loadAndActivate({ locale: "en", messages: {} });

const fields = [
  { name: "stage", label: "Stage", kind: "text" },
  { name: "account", label: "Account", kind: "link", target: "account" },
  { name: "amount", label: "Amount", kind: "decimal", money: true },
];
const schema = { entities: [{ name: "opportunity", fields }] } as unknown as Schema;

function shape(group: string, measure: string, rows: Result["rows"], currency?: string): Shape {
  const columns = (rows[0] ?? []).map((): Column => ({ name: "", kind: "text" }));
  const asked = { entity: "opportunity", group, measure, currency };
  return shapeOf(schema, asked, { columns, rows, totals: [], mixed: 0, scanned: 0 }) as Shape;
}

test("a row of one currency leads to the records of that currency", () => {
  const rows = [
    ["won", "EUR", 1],
    ["won", "USD", 2],
    ["won", null, null],
  ];
  const [euros, dollars] = ['amount >= "0 EUR" || amount < "0 EUR"', 'amount >= "0 USD" || amount < "0 USD"'];
  expect(shape("stage", "sum(amount*2)", rows).rows.map((r) => r.filter)).toEqual([
    `(stage == "won") && (${euros})`,
    `(stage == "won") && (${dollars})`,
    `(stage == "won") && (!(${euros} || ${dollars}))`,
  ]);
  expect(shape("stage", "sum(amount)", rows.slice(0, 1), "EUR").rows[0]?.filter).toBe('stage == "won"');
});

test("two customers of one name keep their own numbers", () => {
  const a = { id: "a", title: "Smith" };
  const b = { id: "b", title: "Smith" };
  const down = shape("account,stage", "count", [
    [a, "won", 1],
    [b, "won", 2],
  ]);
  const across = shape("stage,account", "count", [
    ["won", a, 1],
    ["won", b, 2],
  ]);
  const cells = (of: Shape) => crossOf(of).lines.map((line) => line.cells.map((row) => row?.values[0]));
  expect(cells(down)).toEqual([[1], [2]]);
  expect(cells(across)).toEqual([[1, 2]]);
  expect(chartOf(across).series.map((s) => s.values)).toEqual([[1], [2]]);
});
