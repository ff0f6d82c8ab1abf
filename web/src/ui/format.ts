import { i18n } from "@lingui/core";

// Formatters are cached: creating one is about 100 times slower than using it, and lists format hundreds
// of values.
const cache = new Map<string, unknown>();

function cached<T>(kind: string, options: object, make: () => T): T {
  const key = kind + i18n.locale + JSON.stringify(options);
  const formatter = (cache.get(key) as T | undefined) ?? make();
  cache.set(key, formatter);
  return formatter;
}

// numberFormat and dateFormat return formatters for the current locale.
export const numberFormat = (options: Intl.NumberFormatOptions = {}) =>
  cached("number", options, () => new Intl.NumberFormat(i18n.locale, options));

export const dateFormat = (options: Intl.DateTimeFormatOptions = {}) =>
  cached("time", options, () => new Intl.DateTimeFormat(i18n.locale, options));

export const relativeFormat = () =>
  cached("relative", {}, () => new Intl.RelativeTimeFormat(i18n.locale, { numeric: "auto" }));
