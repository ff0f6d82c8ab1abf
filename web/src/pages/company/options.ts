import { i18n } from "@lingui/core";
import { languages } from "../../locales";

interface Option {
  value: string;
  label: string;
}

const letters = [..."ABCDEFGHIJKLMNOPQRSTUVWXYZ"];

// These region codes of Unicode CLDR stand for groups, parts of countries and test locales.
const notCountries = "AC CP CQ DG EA EU EZ IC QO TA UN XA XB ZZ".split(" ");

// countryOptions lists the countries that the browser can name, by ISO 3166 code. Intl has no such list.
export function countryOptions(): Option[] {
  const names = new Intl.DisplayNames(i18n.locale, { type: "region", fallback: "none" });
  const isCurrent = (code: string) => new Intl.Locale(`und-${code}`).region === code;
  return letters
    .flatMap((first) => letters.map((second) => first + second))
    .map((value) => ({ value, label: names.of(value) ?? "" }))
    .filter(({ value, label }) => label && isCurrent(value) && !notCountries.includes(value))
    .sort((a, b) => a.label.localeCompare(b.label, i18n.locale));
}

export function currencyOptions(): Option[] {
  const names = new Intl.DisplayNames(i18n.locale, { type: "currency" });
  return Intl.supportedValuesOf("currency").map((value) => ({ value, label: `${value} – ${names.of(value)}` }));
}

export const languageOptions = Object.entries(languages).map(([value, label]) => ({ value, label }));

// including adds a stored value that is not among the options, such as one set through the API.
export const including = (options: Option[], value: string): Option[] =>
  !value || options.some((option) => option.value === value) ? options : [...options, { value, label: value }];
