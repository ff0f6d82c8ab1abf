import { type I18n, setupI18n } from "@lingui/core";
import { useQuery } from "@tanstack/react-query";
import type { Money } from "../../api/types";
import { catalogueOf, type Language, languages } from "../../locales";

// A Voice speaks to a customer in his language, whatever the clerk's is.
export interface Voice {
  i18n: I18n;
  language: Language;
  money: (value: unknown) => string;
  number: (value: unknown) => string;
  date: (value: unknown) => string;
}

function known(locale: string): boolean {
  try {
    return Intl.getCanonicalLocales(locale).length === 1;
  } catch {
    return false;
  }
}

// useVoice speaks the language of a locale such as fr-CA, or English where the app does not know it.
export function useVoice(locale: string): Voice | undefined {
  const wanted = locale.slice(0, 2).toLowerCase();
  const language = wanted in languages ? (wanted as Language) : "en";
  const messages = useQuery({
    queryKey: ["voice", language],
    queryFn: () => catalogueOf(language),
    staleTime: Number.POSITIVE_INFINITY,
  });
  if (!messages.data) return undefined;
  const place = wanted === language && known(locale) ? locale : language;
  return {
    i18n: setupI18n({ locale: language, messages: { [language]: messages.data } }),
    language,
    money: (value) => {
      const m = value as Money | string | undefined;
      if (!m) return "";
      if (typeof m === "string" || !m.currency)
        return new Intl.NumberFormat(place, { minimumFractionDigits: 2 }).format(
          (typeof m === "string" ? m : m.amount) as Intl.StringNumericLiteral,
        );
      const cents = m.amount.split(".")[1]?.length ?? 0;
      const digits = { ...(cents > 2 && { minimumFractionDigits: cents }), maximumFractionDigits: 9 };
      return new Intl.NumberFormat(place, { style: "currency", currency: m.currency, ...digits }).format(
        m.amount as Intl.StringNumericLiteral,
      );
    },
    number: (value) =>
      value === undefined
        ? ""
        : new Intl.NumberFormat(place, { maximumFractionDigits: 9 }).format(String(value) as Intl.StringNumericLiteral),
    date: (value) => (value ? new Date(`${value}T00:00:00`).toLocaleDateString(place, { dateStyle: "long" }) : ""),
  };
}
