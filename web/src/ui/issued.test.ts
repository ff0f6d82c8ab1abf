import { expect, test } from "vitest";
import type { Item } from "../api/types";
import { isLocked, isLockedField, isLockedValue } from "./issued";

const item = (fields: object) => fields as Item;

test.each([
  ["invoice", "issued", true],
  ["credit_note", "void", true],
  ["invoice", "draft", false],
  ["order", "issued", false],
])("%s with status %s: locked is %s", (entity, status, want) => {
  expect(isLocked(entity, item({ status }))).toBe(want);
});

test.each([
  ["invoice_date", { status: "issued" }, true],
  ["owner", { status: "issued" }, false],
  ["status", { status: "issued" }, false],
  ["status", { status: "void" }, true],
  ["balance", { status: "issued" }, true],
  ["balance", { status: "issued", imported: true }, false],
])("%s of %o: locked is %s", (field, document, want) => {
  expect(isLockedField(field, item(document))).toBe(want);
});

const records: Record<string, object> = {
  "invoice/issued": { status: "issued" },
  "invoice/draft": { status: "draft" },
  "credit_note/void": { status: "void" },
  "invoice_line/of-issued": { invoice: { id: "issued" } },
  "invoice_line/of-draft": { invoice: { id: "draft" } },
  "credit_note_line/of-void": { credit_note: { id: "void" } },
};

test.each([
  ["invoice", "issued", "due_date", true],
  ["invoice_line", "of-issued", "quantity", true],
  ["invoice_line", "of-issued", "owner", false],
  ["invoice_line", "of-draft", "quantity", false],
  ["credit_note_line", "of-void", "unit_price", true],
  ["order_line", "any", "quantity", false],
])("%s %s: %s is locked: %s", async (entity, id, field, want) => {
  const load = async (entity: string, id: string) => records[`${entity}/${id}`] as Item;
  expect(await isLockedValue(load, entity, id, field)).toBe(want);
});
