import { type I18n, setupI18n } from "@lingui/core";
import { useQuery } from "@tanstack/react-query";
import type { Money } from "../../api/types";
import { type Language, languages, loadCatalog } from "../../locales";

// Localizer translates and formats text in the customer's language, regardless of the user's.
export interface Localizer {
  i18n: I18n;
  language: Language;
  money: (value: unknown) => string;
  number: (value: unknown) => string;
  date: (value: unknown) => string;
}

function isValidLocale(locale: string): boolean {
  try {
    return Intl.getCanonicalLocales(locale).length === 1;
  } catch {
    return false;
  }
}

// useLocalizer returns a Localizer for a locale such as fr-CA. It falls back to English for unsupported
// languages.
export function useLocalizer(locale: string): Localizer | undefined {
  const requestedLanguage = locale.slice(0, 2).toLowerCase();
  const language = requestedLanguage in languages ? (requestedLanguage as Language) : "en";
  const messages = useQuery({
    queryKey: ["localizer", language],
    queryFn: () => loadCatalog(language),
    staleTime: Number.POSITIVE_INFINITY,
  });
  if (!messages.data) return undefined;
  const formatLocale = requestedLanguage === language && isValidLocale(locale) ? locale : language;
  return {
    i18n: setupI18n({ locale: language, messages: { [language]: messages.data } }),
    language,
    money: (value) => {
      const m = value as Money | string | undefined;
      if (!m) return "";
      if (typeof m === "string" || !m.currency)
        return new Intl.NumberFormat(formatLocale, { minimumFractionDigits: 2 }).format(
          (typeof m === "string" ? m : m.amount) as Intl.StringNumericLiteral,
        );
      const fractionDigits = m.amount.split(".")[1]?.length ?? 0;
      const digits = { ...(fractionDigits > 2 && { minimumFractionDigits: fractionDigits }), maximumFractionDigits: 9 };
      return new Intl.NumberFormat(formatLocale, { style: "currency", currency: m.currency, ...digits }).format(
        m.amount as Intl.StringNumericLiteral,
      );
    },
    number: (value) =>
      value === undefined
        ? ""
        : new Intl.NumberFormat(formatLocale, { maximumFractionDigits: 9 }).format(
            String(value) as Intl.StringNumericLiteral,
          ),
    date: (value) =>
      value ? new Date(`${value}T00:00:00`).toLocaleDateString(formatLocale, { dateStyle: "long" }) : "",
  };
}
