import { i18n } from "@lingui/core";
import { beforeAll, expect, test } from "vitest";
import type { Field, Kind } from "../api/types";
import { optionsOf, parseNumber, toApiValue, toInputValue, validateInput } from "./inputValue";
import { formatMoney } from "./Value";

const field = (kind: Kind, overrides: Partial<Field> = {}): Field => ({
  id: 16,
  name: "f",
  label: "F",
  kind,
  ...overrides,
});

beforeAll(() => i18n.loadAndActivate({ locale: "en", messages: {} }));

test.each([
  ["1265.50", ".", "1265.50"],
  ["1,265.50", ".", "1265.50"],
  ["1,265", ".", undefined], // ambiguous: could be a decimal comma
  ["12,5", ",", "12.5"],
  ["1.265,50", ",", "1265.50"],
  ["1.265", ",", undefined],
  ["12.5", ",", "12.5"],
  ["1 265,5", ",", "1265.5"],
  ["-3", ".", "-3"],
  ["1.2.3", ".", undefined],
  ["twelve", ".", undefined],
])("parses %s with decimal separator %s as %s", (text, separator, want) => {
  expect(parseNumber(text, separator)).toBe(want);
});

test("an amount without a currency is left to the node's default", () => {
  const [amount, typed] = [field("decimal", { money: true }), { amount: "500", currency: "" }];
  expect([validateInput(amount, typed), toApiValue(amount, typed)]).toEqual(["", "500"]);
});

test.each([
  ["1 999 kr", "SEK", { amount: "1999", currency: "SEK" }],
  ["$5.50", "CAD", { amount: "5.50", currency: "CAD" }],
  ["-€200", "EUR", { amount: "-200", currency: "EUR" }],
  ["sek 700", "", { amount: "700", currency: "SEK" }],
  ["100 EUR", "SEK", { amount: "100", currency: "EUR" }],
  ["€200", "SEK", undefined],
  ["$200", "", undefined],
  ["2 mio", "EUR", undefined],
  ["1€50", "EUR", undefined],
  ["EUR 5 USD", "EUR", undefined],
])("the amount %j in %j", (amount, currency, want) => {
  const [money, typed] = [field("decimal", { money: true }), { amount, currency }];
  expect(validateInput(money, typed) ? undefined : toApiValue(money, typed)).toEqual(want);
});

test.each([
  ["12.500", "EUR", "€12.50"],
  ["0.125", "EUR", "€0.125"],
  ["12.500", "KWD", "KWD\u00a012.500"],
])("%s %s has no more zeros than its currency", (amount, currency, want) => {
  expect(formatMoney({ amount, currency })).toBe(want);
});

test("values round-trip through the input format", () => {
  const money = { amount: "12.50", currency: "EUR" };
  expect(toApiValue(field("decimal", { money: true }), toInputValue(field("decimal", { money: true }), money))).toEqual(
    money,
  );
  const timestamp = "2026-11-21T09:30:00.000Z";
  expect(toApiValue(field("instant"), toInputValue(field("instant"), timestamp))).toBe(timestamp);
  expect(toApiValue(field("link"), toInputValue(field("link"), { id: "a", title: "Acme" }))).toBe("a");
  expect(toApiValue(field("text"), toInputValue(field("text"), undefined))).toBeNull();
  expect(toApiValue(field("bool"), false)).toBe(false);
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
])("validates the %s value %s", (kind, text, valid) => {
  expect(validateInput(field(kind), text) === "").toBe(valid);
});

test("validates IBAN check digits", () => {
  const iban = field("encrypted", { format: "iban" });
  expect(validateInput(iban, "GB82 WEST 1234 5698 7654 32")).toBe("");
  expect(validateInput(iban, "GB82 WEST 1234 5698 7654 33")).not.toBe("");
});

test("a status field offers only allowed transitions", () => {
  const status = field("choice", {
    options: [{ value: "draft" }, { value: "open" }, { value: "shipped" }],
    moves: [["draft", "open"]],
  });
  expect(optionsOf(status, "draft").map((o) => o.value)).toEqual(["draft", "open"]);
  expect(optionsOf(status, undefined)).toHaveLength(3);
});

test("a five-digit year fails validation without throwing", () => {
  expect(toApiValue(field("instant"), "20261-11-21T09:30")).toBe("20261-11-21T09:30");
  expect(validateInput(field("instant"), "20261-11-21T09:30")).not.toBe("");
  expect(validateInput(field("date"), "20261-11-21")).not.toBe("");
  expect(validateInput(field("date"), "2026-11-21")).toBe("");
});

test("validates each address of a set", () => {
  const emails = field("choices", { format: "email" });
  expect(validateInput(emails, ["ana@example.com"])).toBe("");
  expect(validateInput(emails, ["ana@example.com", "ana"])).not.toBe("");
  expect(validateInput(field("choices"), ["ana"])).toBe("");
});
