import { i18n } from "@lingui/core";
import { expect, test } from "vitest";
import type { Entity } from "../../api/types";
import type { InputValue } from "../../ui/inputValue";
import { hasForeignPrice, isBlank, opsOf, parsePastedRows, rowsOf, sheetOf } from "./rows";

i18n.loadAndActivate({ locale: "en", messages: {} });

test("parses pasted spreadsheet rows and skips the header", () => {
  expect(parsePastedRows("Item\tQty\tPrice\nTubes\t3\t€ 1,200.50\nOF-105\tStaplers, red\t2\n")).toEqual([
    { name: "Tubes", quantity: "3", unit_price: "1,200.50", priced_in: "EUR" },
    { name: "OF-105", description: "Staplers, red", quantity: "2" },
  ]);
  expect(parsePastedRows("Staplers")).toBeUndefined();
});

test("a pasted number stays in its column", () => {
  expect(parsePastedRows("A\tRed\t3\t5.00\nB\t\t4\t6.00\nC\tBMW 507\t1,200\t1,050")).toEqual([
    { name: "A", description: "Red", quantity: "3", unit_price: "5.00" },
    { name: "B", quantity: "4", unit_price: "6.00" },
    { name: "C", description: "BMW 507", quantity: "1,200", unit_price: "1,050" },
  ]);
  expect(parsePastedRows("A\t3\t5.00\nB\t\t6.00")?.[1]).toEqual({ name: "B", unit_price: "6.00" });
});

test.each(["", "Code\tDescription\tQty\tPrice\n"])("an empty description column is skipped after %j", (header) => {
  expect(parsePastedRows(`${header}A\t\t3\t5.00\nB\t\t4\t6.00`)).toEqual([
    { name: "A", quantity: "3", unit_price: "5.00" },
    { name: "B", quantity: "4", unit_price: "6.00" },
  ]);
});

test.each([
  ["A\t\t6.00", { unit_price: "6.00" }],
  ["A\t\t6.00\nB\t\t7.00", { unit_price: "6.00" }],
  ["A\t\t6.00\nB\t3\t7.00", { unit_price: "6.00" }],
  ["A\t\t\t6.00", { unit_price: "6.00" }],
  ["A\t\t6.00\t10%", { unit_price: "6.00", discount: "10" }],
  ["A\t\t$6.00\t10", { unit_price: "6.00", discount: "10" }],
  ["Item\tQty\tPrice\tDiscount\nA\t\t6.00\t10", { unit_price: "6.00", discount: "10" }],
  ["Item\tDescription\tQty\nA\t\t3", { quantity: "3" }],
])("a blank cell in %j moves no number and drops no row", (text, want) => {
  expect(parsePastedRows(text)?.[0]).toEqual({ name: "A", ...want });
});

test.each([
  ["A\t1\t10\n\t7\t11\nB\t2\t20", 3, { name: "", quantity: "7", unit_price: "11" }],
  ["Item\tQty\tPrice\nA\t1\t10\n\t7\n\t\t\nB\t2\t20", 3, { name: "", quantity: "7" }],
  ["A\t1\t10\n\t\t10.00", 2, { name: "", unit_price: "10.00" }],
  ["A\t1\t10\n\t\tTotal", 2, { name: "", description: "Total" }],
  ["A\t1\t10\t0\t21\t12.10\n\t\t\t\t\t12.10", 2, { name: "", description: "12.10" }],
])("only a header and empty rows are left out of %j", (text, count, second) => {
  const rows = parsePastedRows(text);
  expect(rows).toHaveLength(count);
  expect(rows?.[1]).toEqual(second);
});

test("a pasted row with only a quantity is saved", () => {
  const line = { name: "order_line", fields: [{ id: 1, name: "quantity", label: "", kind: "decimal" }] } as Entity;
  const typed = { order: ["n"], "n.quantity": "7", "n.pasted": true };
  const { ops } = opsOf({ document: "order", id: "o", line, currency: "EUR" }, [], { typed });
  expect(ops).toEqual([{ op: "create", entity: "order_line", record: "n", fields: { order: "o", quantity: "7" } }]);
});

test("lines keep their order, and only changes are sent", () => {
  const item = (id: string, line_number: number) => ({ id, entity: "order_line", etag: "t", line_number });
  const items = [item("a", 1), item("b", 2)];
  const typed = {
    order: ["b", "n", "a"],
    "n.quantity": "2",
    "n.description": "Freight",
    "a.discount": "5",
    "a.seen": "t",
  };
  expect(rowsOf(items, { typed }).map((row) => row.key)).toEqual(["b", "n", "a"]);
  const field = (name: string, kind = "decimal") => ({ id: 1, name, label: name, kind });
  const line = {
    name: "order_line",
    fields: [field("line_number", "integer"), field("quantity"), field("discount"), field("description", "text")],
  };
  const { ops } = opsOf({ document: "order", id: "o", line: line as Entity, currency: "EUR" }, items, { typed });
  expect(ops).toEqual([
    { op: "patch", entity: "order_line", record: "b", etag: "t", fields: { line_number: 1 } },
    {
      op: "create",
      entity: "order_line",
      record: "n",
      fields: { order: "o", quantity: "2", description: "Freight", line_number: 2 },
    },
    { op: "patch", entity: "order_line", record: "a", etag: "t", fields: { discount: "5", line_number: 3 } },
  ]);
  expect(isBlank({ key: "x", typed: { quantity: "1", tax_rate: "20" } })).toBe(true);
});

test("a typed or pasted price keeps its currency when the document has another", () => {
  const typed: Record<string, InputValue> = {};
  const draft = {
    typed,
    type: (f: { name: string }, value: InputValue) => Object.assign(typed, { [f.name]: value }),
    drop() {},
  };
  sheetOf([], draft, "EUR").add([{ unit_price: "100" }, ...(parsePastedRows("Net\t1\t900 JPY") ?? [])]);
  const foreignIn = (currency: string) =>
    sheetOf([], draft, currency).rows.map((row) => hasForeignPrice(row, currency));
  expect(foreignIn("EUR")).toEqual([false, true]);
  expect(foreignIn("JPY")).toEqual([true, false]);
});
