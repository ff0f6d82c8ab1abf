import { i18n } from "@lingui/core";
import { beforeAll, expect, test } from "vitest";
import type { Field, Kind } from "../api/types";
import { fault, numberOf, optionsOf, sent, typedOf } from "./entry";

const field = (kind: Kind, more: Partial<Field> = {}): Field => ({ id: 16, name: "f", label: "F", kind, ...more });

beforeAll(() => i18n.loadAndActivate({ locale: "en", messages: {} }));

test.each([
  ["1265.50", ".", "1265.50"],
  ["1,265.50", ".", "1265.50"],
  ["1,265", ".", undefined], // a comma of another country?
  ["12,5", ",", "12.5"],
  ["1.265,50", ",", "1265.50"],
  ["1.265", ",", undefined],
  ["12.5", ",", "12.5"],
  ["1 265,5", ",", "1265.5"],
  ["-3", ".", "-3"],
  ["1.2.3", ".", undefined],
  ["twelve", ".", undefined],
])("%s with the mark %s is %s", (text, mark, want) => {
  expect(numberOf(text, mark)).toBe(want);
});

test("what is shown and sent back is the same value", () => {
  const money = { amount: "12.50", currency: "EUR" };
  expect(sent(field("decimal", { money: true }), typedOf(field("decimal", { money: true }), money))).toEqual(money);
  const at = "2026-11-21T09:30:00.000Z";
  expect(sent(field("instant"), typedOf(field("instant"), at))).toBe(at);
  expect(sent(field("link"), typedOf(field("link"), { id: "a", title: "Acme" }))).toBe("a");
  expect(sent(field("text"), typedOf(field("text"), undefined))).toBeNull();
  expect(sent(field("bool"), false)).toBe(false);
});

test.each<[Kind, string, boolean]>([
  ["email", "ana@example.com", true],
  ["email", "ana@", false],
  ["email", "ana@exa mple.com", false],
  ["url", "example.com", true],
  ["url", "ftp://example.com", false],
  ["url", "javascript://alert", false],
  ["phone", "+61 2 5550", true],
  ["phone", "ab", false],
  ["integer", "12.5", false],
])("a field of kind %s and %s", (kind, text, fits) => {
  expect(fault(field(kind), text) === "").toBe(fits);
});

test("a bank account number has check digits", () => {
  const iban = field("sealed", { format: "iban" });
  expect(fault(iban, "GB82 WEST 1234 5698 7654 32")).toBe("");
  expect(fault(iban, "GB82 WEST 1234 5698 7654 33")).not.toBe("");
});

test("a status offers only where it can go", () => {
  const status = field("choice", {
    options: [{ value: "draft" }, { value: "open" }, { value: "shipped" }],
    moves: [["draft", "open"]],
  });
  expect(optionsOf(status, "draft").map((o) => o.value)).toEqual(["draft", "open"]);
  expect(optionsOf(status, undefined)).toHaveLength(3);
});

test("a year of five digits is a fault, and nothing worse", () => {
  expect(sent(field("instant"), "20261-11-21T09:30")).toBe("20261-11-21T09:30");
  expect(fault(field("instant"), "20261-11-21T09:30")).not.toBe("");
  expect(fault(field("date"), "20261-11-21")).not.toBe("");
  expect(fault(field("date"), "2026-11-21")).toBe("");
});
