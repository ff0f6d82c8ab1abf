import { i18n } from "@lingui/core";

// Making a formatter takes a hundred times as long as using it, and lists write hundreds of values.
const made = new Map<string, Intl.NumberFormat | Intl.DateTimeFormat>();

function kept<T extends Intl.NumberFormat | Intl.DateTimeFormat>(kind: string, options: object, make: () => T): T {
  const key = kind + i18n.locale + JSON.stringify(options);
  const formatter = (made.get(key) as T | undefined) ?? make();
  made.set(key, formatter);
  return formatter;
}

// numbers and times write values as people of the chosen language do.
export const numbers = (options: Intl.NumberFormatOptions = {}) =>
  kept("number", options, () => new Intl.NumberFormat(i18n.locale, options));

export const times = (options: Intl.DateTimeFormatOptions = {}) =>
  kept("time", options, () => new Intl.DateTimeFormat(i18n.locale, options));
