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

const separatorOf = (locale: string) => (1.5).toLocaleString(locale).charAt(1);

// numberLocale returns the locale in which numbers are shown and typed: the app's language, unless the user's region
// has the other decimal separator. Otherwise 1.850 from a Dutch user of the English app would mean 1.85.
export const numberLocale = () =>
  cached("number locale", {}, () => {
    const language = i18n.locale || "en";
    const regional = new Intl.Locale(regionalLocale(), { numberingSystem: "latn" });
    const candidates = [language, new Intl.Locale(language, { region: regional.maximize().region }).toString()];
    return candidates.find((l) => separatorOf(l) === separatorOf(regional.toString())) ?? regional.toString();
  });

export const decimalSeparator = () => separatorOf(numberLocale());

// numberFormat returns a formatter for numberLocale.
export const numberFormat = (options: Intl.NumberFormatOptions = {}) =>
  cached("number", options, () => new Intl.NumberFormat(numberLocale(), options));

let userLocale = "";

// setUserLocale sets the locale from the user's record, such as en-GB. An empty or invalid one is ignored.
export function setUserLocale(tag = "") {
  userLocale = tag.replaceAll("_", "-");
  cache.clear();
}

function parseLocale(tag: string): Intl.Locale[] {
  try {
    return [new Intl.Locale(tag)];
  } catch {
    return [];
  }
}

// regionalLocale returns the locale whose conventions dates and numbers follow: the user's, or else the browser's for the app's
// language. In English, which also serves those whose language is missing, the browser's first locale applies.
export function regionalLocale(): Intl.Locale {
  const browser = (globalThis.navigator?.languages ?? []).flatMap(parseLocale);
  const preferred =
    parseLocale(userLocale)[0] ?? ((i18n.locale === "en" && browser[0]) || new Intl.Locale(i18n.locale || "en"));
  return [preferred, ...browser].find((l) => l.region && l.language === preferred.language) ?? preferred;
}

// dateFormat returns the formatter for dates and times in the user's region. Names of months and days are in the
// app's language.
export const dateFormat = (options: Intl.DateTimeFormatOptions) =>
  cached("time", options, () => {
    const regional = regionalLocale();
    const hasNames = options.dateStyle || options.weekday || options.month === "short" || options.month === "long";
    const locale = hasNames ? new Intl.Locale(i18n.locale || "en", { region: regional.maximize().region }) : regional;
    return new Intl.DateTimeFormat(locale, { calendar: "gregory", numberingSystem: "latn", ...options });
  });

export const isDateOnly = (text: string) => text.length === 10;

// parseDate parses a timestamp, or a date (YYYY-MM-DD) as local midnight.
export const parseDate = (text: string) => new Date(isDateOnly(text) ? `${text}T00:00:00` : text);

export const dateParts = { year: "numeric", month: "2-digit", day: "2-digit" } as const;

// formatDate formats a date or a timestamp, by default as 31/12/2026 in en-GB. It returns invalid text unchanged.
export function formatDate(value: string | Date, options: Intl.DateTimeFormatOptions = dateParts): string {
  const at = typeof value === "string" ? parseDate(value) : value;
  return Number.isNaN(at.getTime()) ? String(value) : dateFormat(options).format(at);
}

// formatDateTime formats a timestamp, as 31/12/2026, 09:05 in en-GB. The time style "medium" adds seconds.
export const formatDateTime = (value: string | Date, timeStyle: "short" | "medium" = "short") =>
  `${formatDate(value)}, ${formatDate(value, { timeStyle })}`;

export const relativeFormat = () =>
  cached("relative", {}, () => new Intl.RelativeTimeFormat(i18n.locale, { numeric: "auto" }));
