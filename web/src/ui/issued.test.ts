import { expect, test } from "vitest";
import type { Item } from "../api/types";
import { isLocked, isLockedField } from "./issued";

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
