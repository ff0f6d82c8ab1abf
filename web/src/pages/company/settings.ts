import { useQuery } from "@tanstack/react-query";
import { callApi } from "../../api/client";
import { letterheadQuery } from "../../api/company";
import { applyDesign } from "../../api/design";
import { queryClient, useCompanyCurrency, useSchema, useStatus } from "../../api/hooks";
import { createRecord, etagOf, updateRecord } from "../../api/records";
import { type Site, useSites } from "../../api/sites";
import type { Item } from "../../api/types";
import { activateLanguage, type Language, languages } from "../../locales";

export type Settings = Record<"name" | "logo" | "country" | "currency" | "time_zone" | "language", string>;

// A Company has the stored settings and the records that they come from. The currency comes from the schema.
export interface Company {
  settings: Settings;
  letterhead: Item | null;
  site: Site; // of this node
}

export function useCompany(): { company?: Company; error: Error | null } {
  const { data: letterhead, error: letterheadError } = useQuery(letterheadQuery);
  const sites = useSites();
  const status = useStatus();
  const schema = useSchema();
  const currency = useCompanyCurrency();
  const error = letterheadError ?? sites.error ?? status.error ?? schema.error;
  const site = sites.data?.find((s) => s.name === status.data?.site);
  if (letterhead === undefined || !site || !schema.data) return { error };
  const settings = {
    name: String(letterhead?.name ?? ""),
    logo: String(letterhead?.logo ?? ""),
    country: site.country,
    currency,
    time_zone: site.timeZone,
    language: site.language,
  };
  return { company: { settings, letterhead, site }, error };
}

// saveCompany stores the settings that differ from the company's, so that concurrent changes to the others are kept.
export async function saveCompany({ settings: old, letterhead, site }: Company, next: Settings): Promise<void> {
  const changed = (...names: (keyof Settings)[]) => {
    const entries = names.filter((name) => next[name] !== old[name]).map((name) => [name, next[name] || null]);
    return entries.length > 0 ? Object.fromEntries(entries) : undefined;
  };
  if (changed("currency")) {
    await applyDesign({ name: "exchange_rate", fields: [{ name: "base", default: next.currency }] });
  }
  const regional = changed("country", "time_zone", "language");
  if (regional) await callApi("PATCH", `sites/${encodeURIComponent(site.name)}`, { body: regional });
  // The letterhead goes last, because creating it ends the setup.
  const brand = changed("name", "logo");
  if (brand && letterhead) await updateRecord("letterhead", letterhead.id, etagOf(letterhead), brand);
  else if (brand) await createRecord("letterhead", brand);
  for (const entity of ["site", "letterhead"]) await queryClient.invalidateQueries({ queryKey: ["list", entity] });
  if (changed("language") && next.language in languages) await activateLanguage(next.language as Language);
}
