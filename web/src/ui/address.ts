import type { Address } from "../api/types";
import { regionalLocale } from "./format";

// The countries that write the postal code after the city. A test compares them with the layouts of printed addresses.
export const codeLastCountries = `AC AF AI AS AU BB BD BH BM BN BR BT CA CC CN CO CR CU CX EG FK FM GB GG GI GS GU HM
  HN HU ID IE IL IM IN IO IQ IR JE JO JP KE KH KP KR KY LB LK LS LV MH MM MN MP MT MV
  NA NF NG NP NZ PE PG PH PK PN PR PW RU SA SD SG SH SO SZ TA TC TH TW UA UM US VC VE
  VG VI VN ZA`.split(/\s+/);

const namesByLanguage = new Map<string, Set<string | undefined>>();

function writesCodeLast(country: string, language: string): boolean {
  if (!namesByLanguage.has(language)) {
    const regions = new Intl.DisplayNames(language, { type: "region" });
    const names = [...codeLastCountries.flatMap((code) => [code, regions.of(code)]), "UK", "USA"];
    namesByLanguage.set(language, new Set(names.map((name) => name?.toLowerCase())));
  }
  return namesByLanguage.get(language)?.has(country.toLowerCase()) ?? false;
}

// formatAddress writes an address on one line, in its country's order. Without a country, the user's region applies.
export function formatAddress(value: unknown): string {
  const { street, city, state, postal_code, country } = (value ?? {}) as Address;
  const { language, region = "" } = regionalLocale();
  const codeLast = ["en", language].some((l) => writesCodeLast(country || region, l));
  const parts = codeLast ? [[city], [state, postal_code]] : [[postal_code, city], [state]];
  return [street, ...parts.map((words) => words.filter(Boolean).join(" ")), country].filter(Boolean).join(", ");
}
