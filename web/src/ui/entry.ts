import { i18n } from "@lingui/core";
import type { Address, Field, Money } from "../api/types";

// What people type into a field is kept as they typed it: a text, and for some kinds what Typed says.
export type Typed = string | boolean | string[] | Money | Address | { id: string; title: string } | null;

const decimalMark = () => (1.5).toLocaleString(i18n.locale).replace(/\d/g, "").slice(0, 1) || ".";

// typedOf is a value as somebody of the chosen language would type it.
export function typedOf(field: Field, value: unknown): Typed {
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
    case "sealed":
      return "";
    case "instant":
      return empty ? "" : localMinute(new Date(String(value)));
    case "decimal":
      if (field.money) {
        const m = (empty ? { amount: "", currency: "" } : value) as Money | string;
        return typeof m === "string" ? { amount: marked(m), currency: "" } : { ...m, amount: marked(m.amount) };
      }
      return empty ? "" : marked(String(value));
    default:
      return empty ? "" : String(value);
  }
}

const linkTo = (id: string) => ({ id, title: id });
const marked = (number: string) => number.replace(".", decimalMark());

// localMinute is a moment as an input of date and time has it.
export function localMinute(at: Date): string {
  const local = new Date(at.getTime() - at.getTimezoneOffset() * 60_000);
  return local.toISOString().slice(0, 16);
}

// numberOf reads a number with the language's decimal mark, and groups where they cannot be
// mistaken. It is undefined if that is no number.
export function numberOf(text: string, mark = decimalMark()): string | undefined {
  let plain = text.replace(/[\s\u00a0\u202f']/g, "");
  const group = mark === "," ? "." : ",";
  if (plain.includes(group)) {
    const [whole = "", ...rest] = plain.split(mark);
    const grouped = /^[+-]?\d{1,3}([.,]\d{3})+$/.test(whole);
    if (grouped && (rest.length > 0 || whole.split(group).length > 2)) {
      plain = plain.replaceAll(group, "");
    } else if (group === "," || grouped) {
      return undefined;
    }
  }
  plain = plain.replace(mark, ".");
  return /^[+-]?\d+(\.\d{1,9})?$/.test(plain) ? plain.replace(/^\+/, "") : undefined;
}

// isEmpty tells whether nothing is typed.
export function isEmpty(typed: Typed): boolean {
  if (typed === null || typed === "") return true;
  if (Array.isArray(typed)) return typed.length === 0;
  if (typeof typed === "string") return typed.trim() === "";
  if (typeof typed !== "object") return false;
  if ("amount" in typed) return typed.amount.trim() === "";
  return Object.values(typed).every((part) => !part);
}

// sent is what the node is told of what was typed; null clears a field.
export function sent(field: Field, typed: Typed): unknown {
  if (isEmpty(typed)) return null;
  switch (field.kind) {
    case "integer":
    case "decimal":
      if (typeof typed === "object") {
        const m = typed as Money;
        return { amount: numberOf(m.amount) ?? m.amount, currency: m.currency.toUpperCase() };
      }
      return numberOf(String(typed)) ?? String(typed);
    case "instant":
      return new Date(String(typed)).toJSON() ?? typed;
    case "link":
      return (typed as { id: string }).id;
    default:
      return typed;
  }
}

// fault says what is wrong with what was typed, as the node would judge it; "" if nothing is.
export function fault(field: Field, typed: Typed): string {
  if (isEmpty(typed)) return field.required && !field.series ? i18n.t("This must be filled in.") : "";
  const text = typeof typed === "string" ? typed.trim() : "";
  if (field.max && new TextEncoder().encode(text).length > field.max) {
    return i18n.t("Too long: at most {n} letters fit.", { n: field.max });
  }
  switch (field.kind) {
    case "integer":
      return /^[+-]?\d+$/.test(numberOf(text) ?? "") ? "" : i18n.t("Write a whole number, such as 12.");
    case "decimal": {
      const money = field.money ? (typed as Money) : undefined;
      if (numberOf(money ? money.amount : text) === undefined) {
        return i18n.t("Write a number such as {example}.", { example: marked("1265.50") });
      }
      return money && !/^[a-z]{3}$/i.test(money.currency) ? i18n.t("Which currency? Write EUR, USD, …") : "";
    }
    case "date":
    case "instant":
      return /^\d{4}-/.test(text) ? "" : i18n.t("Write the year with four digits.");
    case "email":
      return /^[^\s<>,;"@]{1,64}@[^\s<>,;"@.][^\s<>,;"@]*$/.test(text) && !text.endsWith(".")
        ? ""
        : i18n.t("This is not an e-mail address, such as name@example.com.");
    case "url":
      return URL.canParse(text.includes("://") ? text : `https://${text}`) &&
        /^(https?:\/\/|(?!.*:\/\/))\S+$/i.test(text)
        ? ""
        : i18n.t("This is not a web address, such as https://example.com.");
    case "phone":
      return text.replace(/\D/g, "").length >= 3 ? "" : i18n.t("This is not a phone number.");
    case "sealed":
      return field.format === "iban" && !isIBAN(text)
        ? i18n.t("The check digits do not fit. Compare the number with the original.")
        : "";
    default:
      return "";
  }
}

function isIBAN(text: string): boolean {
  const bare = text.replace(/\s/g, "").toUpperCase();
  if (!/^[A-Z0-9]{15,34}$/.test(bare)) return false;
  const digits = (bare.slice(4) + bare.slice(0, 4)).replace(/[A-Z]/g, (c) => String(c.charCodeAt(0) - 55));
  return BigInt(digits) % 97n === 1n;
}

// latest are the last times that inputs take. Without them browsers let the hour run into the year.
export const latest: Partial<Record<Field["kind"], string>> = { date: "9999-12-31", instant: "9999-12-31T23:59" };

// isLong tells a field for paragraphs from one for a line.
export const isLong = (field: Field): boolean => field.kind === "text" && (field.max === undefined || field.max > 500);

// optionsOf are the options that may be chosen where old stands.
export function optionsOf(field: Field, old: unknown): { value: string; label: string }[] {
  const all = (field.options ?? []).map((o) => ({ value: o.value, label: o.label ?? o.value }));
  if (!field.moves || !old) return all;
  return all.filter((o) => o.value === old || field.moves?.some(([from, to]) => from === old && to === o.value));
}
