import { i18n } from "@lingui/core";
import type { Address, Field, Money } from "../api/types";
import { invalidDateMessage, isIsoDate } from "./dateText";
import { decimalSeparator, numberFormat } from "./format";
import { mayFollow } from "./stages";

// An InputValue is the raw state of a field's input: a string, or a structured value for some field kinds.
export type InputValue = string | boolean | string[] | Money | Address | { id: string; title: string } | null;

// toInputValue converts an API value to its input form in the current locale.
export function toInputValue(field: Field, value: unknown): InputValue {
  const empty = value === undefined || value === null;
  switch (field.kind) {
    case "bool":
      return empty ? null : Boolean(value);
    case "choices":
      return empty ? [] : (value as string[]);
    case "address":
      return empty ? {} : (value as Address);
    case "link":
      return empty
        ? null
        : typeof value === "object"
          ? (value as { id: string; title: string })
          : linkTo(String(value));
    case "encrypted":
      return "";
    case "instant":
      return empty ? "" : toDateTimeLocal(new Date(String(value)));
    case "decimal":
      if (field.money) {
        const m = (empty ? { amount: "", currency: "" } : value) as Money | string;
        return typeof m === "string"
          ? { amount: localizeDecimal(m), currency: "" }
          : { ...m, amount: localizeDecimal(m.amount) };
      }
      return empty ? "" : localizeDecimal(String(value));
    default:
      return empty ? "" : String(value);
  }
}

const linkTo = (id: string) => ({ id, title: id });
export const localizeDecimal = (number: string) => number.replace(".", decimalSeparator());

// invalidNumberMessage asks for a number, with an example in the user's format.
export const invalidNumberMessage = () =>
  i18n.t("Enter a number, such as {example}.", { example: localizeDecimal("1265.50") });

// toDateTimeLocal formats a time for a DateInput.
export function toDateTimeLocal(time: Date): string {
  const local = new Date(time.getTime() - time.getTimezoneOffset() * 60_000);
  return local.toISOString().slice(0, 16);
}

// parseNumber converts a number typed with the locale's decimal separator to a decimal string such as
// "1265.50". It accepts thousands separators only where they are unambiguous, and returns undefined for
// invalid input.
export function parseNumber(text: string, separator = decimalSeparator()): string | undefined {
  let normalized = text.replace(/[\s\u00a0\u202f']/g, "");
  const groupSeparator = separator === "," ? "." : ",";
  if (normalized.includes(groupSeparator)) {
    const [integerPart = "", ...rest] = normalized.split(separator);
    const grouped = /^[+-]?\d{1,3}([.,]\d{3})+$/.test(integerPart);
    if (grouped && (rest.length > 0 || integerPart.split(groupSeparator).length > 2)) {
      normalized = normalized.replaceAll(groupSeparator, "");
    } else if (groupSeparator === "," || grouped) {
      return undefined;
    }
  }
  normalized = normalized.replace(separator, ".");
  return /^[+-]?\d+(\.\d{1,9})?$/.test(normalized) ? normalized.replace(/^\+/, "") : undefined;
}

const currencyCodes = new Set(Intl.supportedValuesOf("currency"));

// withoutUnit moves a currency code that is typed before or after the number to the currency, and removes a symbol of
// the selected currency. Any other text stays, and is invalid: a symbol such as $ does not identify a currency.
function withoutUnit(typed: Money): Money {
  const parts = /^([+-]?)(\D*?)(\d(?:.*\d)?)(\D*)$/.exec(typed.amount.trim());
  const [, sign = "", before = "", digits = "", after = ""] = parts ?? [];
  if (Boolean(before) === Boolean(after)) return typed;
  const [amount, unit] = [sign + digits, (before + after).trim().toUpperCase()];
  if (currencyCodes.has(unit)) return { amount, currency: unit };
  return symbolsOf(typed.currency).includes(unit) ? { ...typed, amount } : typed;
}

// symbolsOf returns the symbols of a currency in the user's locale, in upper case.
function symbolsOf(currency: string) {
  if (!currencyCodes.has(currency)) return [];
  return (["symbol", "narrowSymbol"] as const)
    .flatMap((currencyDisplay) => numberFormat({ style: "currency", currency, currencyDisplay }).formatToParts(0))
    .flatMap((part) => (part.type === "currency" ? part.value.toUpperCase() : []));
}

// isEmpty reports whether the input is blank.
export function isEmpty(input: InputValue): boolean {
  if (input === null || input === "") return true;
  if (Array.isArray(input)) return input.length === 0;
  if (typeof input === "string") return input.trim() === "";
  if (typeof input !== "object") return false;
  if ("amount" in input) return input.amount.trim() === "";
  return Object.values(input).every((part) => !part);
}

// toApiValue converts an input value to its API form. Null clears the field.
export function toApiValue(field: Field, input: InputValue): unknown {
  if (isEmpty(input)) return null;
  switch (field.kind) {
    case "integer":
    case "decimal":
      if (typeof input === "object") {
        const m = withoutUnit(input as Money);
        const amount = parseNumber(m.amount) ?? m.amount;
        return m.currency ? { amount, currency: m.currency.toUpperCase() } : amount; // the node has the default currency
      }
      return parseNumber(String(input)) ?? String(input);
    case "instant":
      return isIsoDate(String(input), true) ? new Date(String(input)).toJSON() : input;
    case "link":
      return (input as { id: string }).id;
    default:
      return input;
  }
}

// validateInput applies the server's validation rules and returns an error message, or "" if the input is
// valid.
export function validateInput(field: Field, input: InputValue): string {
  if (isEmpty(input)) return field.required && !field.series ? i18n.t("This field is required.") : "";
  const text = typeof input === "string" ? input.trim() : "";
  if (field.max && new TextEncoder().encode(text).length > field.max) {
    return i18n.t("Enter at most {n} characters.", { n: field.max });
  }
  switch (field.kind) {
    case "integer":
      return /^[+-]?\d+$/.test(parseNumber(text) ?? "") ? "" : i18n.t("Enter a whole number, such as 12.");
    case "decimal": {
      const money = field.money ? withoutUnit(input as Money) : undefined;
      if (parseNumber(money ? money.amount : text) === undefined) {
        return invalidNumberMessage();
      }
      const percent = field.percent ? Number(parseNumber(text)) : 0;
      if (percent < 0 || percent > 100) return i18n.t("Enter a number from 0 to 100.");
      return money?.currency && !/^[a-z]{3}$/i.test(money.currency)
        ? i18n.t("Enter a currency code, such as EUR or USD.")
        : "";
    }
    case "date":
    case "instant":
      return isIsoDate(text, field.kind === "instant") ? "" : invalidDateMessage(field.kind === "instant");
    case "email":
      return /^[^\s<>,;"@]{1,64}@[^\s<>,;"@.][^\s<>,;"@]*$/.test(text) && !text.endsWith(".")
        ? ""
        : i18n.t("Enter a valid email address, such as name@example.com.");
    case "url":
      return URL.canParse(text.includes("://") ? text : `https://${text}`) &&
        /^(https?:\/\/|(?!.*:\/\/))\S+$/i.test(text)
        ? ""
        : i18n.t("Enter a valid URL, such as https://example.com.");
    case "phone":
      return text.replace(/\P{Nd}/gu, "").length >= 3 ? "" : i18n.t("Enter a valid phone number.");
    case "choices": {
      const element = elementField(field);
      return (element && (input as string[]).map((v) => validateInput(element, v)).find(Boolean)) ?? "";
    }
    case "encrypted":
      return field.format === "iban" && !isIBAN(text) ? i18n.t("This IBAN is not valid. Check it for typos.") : "";
    default:
      return "";
  }
}

// elementField describes one element of a set of email addresses or phone numbers.
const elementField = (field: Field): Field | undefined =>
  field.format === "email" || field.format === "phone" ? { ...field, kind: field.format } : undefined;

function isIBAN(text: string): boolean {
  const compact = text.replace(/\s/g, "").toUpperCase();
  if (!/^[A-Z0-9]{15,34}$/.test(compact)) return false;
  const digits = (compact.slice(4) + compact.slice(0, 4)).replace(/[A-Z]/g, (c) => String(c.charCodeAt(0) - 55));
  return BigInt(digits) % 97n === 1n;
}

// isMultiline reports whether a field needs a multiline input.
export const isMultiline = (field: Field): boolean =>
  field.kind === "text" && (field.max === undefined || field.max > 500);

// optionsOf returns the options that can be selected, given the field's current value.
export function optionsOf(field: Field, current: unknown): { value: string; label: string }[] {
  const all = (field.options ?? []).map((o) => ({ value: o.value, label: o.label ?? o.value }));
  const resultOf = (name: unknown) => field.settings?.find((s) => s.name === name)?.result;
  if (field.settings) return all.filter((o) => mayFollow(resultOf(current), resultOf(o.value)));
  // A level such as gold/urgent applies through gold.
  if (field.source === "service_level")
    return all.filter((o) => o.value === current || !/\/(low|normal|high|urgent)$/i.test(o.value));
  if (!field.moves || !current) return all;
  return all.filter(
    (o) => o.value === current || field.moves?.some(([from, to]) => from === current && to === o.value),
  );
}

// isFinalChange reports whether a change of status has no transition back.
export const isFinalChange = ({ moves }: Field, from: unknown, to: unknown): boolean =>
  Boolean(from && to && from !== to && moves?.length && !moves.some(([a, b]) => a === to && b === from));
