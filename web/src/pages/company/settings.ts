import { useQuery } from "@tanstack/react-query";
import { api, ifMatch } from "../../api/client";
import { letterheadQuery } from "../../api/company";
import { queryClient, useCompanyCurrency, useSchema, useStatus } from "../../api/hooks";
import { etagOf } from "../../api/records";
import { type Site, useSites } from "../../api/sites";
import type { Item } from "../../api/types";

const letterheadFields = ["name", "logo", "tax_number", "registration", "bank_details", "footer"] as const;
const addressParts = ["street", "city", "state", "postal_code"] as const;
const regionalSettings = ["country", "currency", "time_zone", "language"] as const;

export type Settings = Record<
  (typeof letterheadFields | typeof addressParts | typeof regionalSettings)[number],
  string
>;

const pickTexts = <Name extends string>(from: unknown, names: readonly Name[]) =>
  Object.fromEntries(names.map((name) => [name, (from as Record<string, string> | null)?.[name] ?? ""])) as Record<
    Name,
    string
  >;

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
    ...pickTexts(letterhead, letterheadFields),
    ...pickTexts(letterhead?.address, addressParts),
    country: site.country,
    currency,
    time_zone: site.timeZone,
    language: site.language,
  };
  return { company: { settings, letterhead, site }, error };
}

// saveCompany stores the settings that differ from the company's, so that concurrent changes to the others are kept.
export async function saveCompany(
  { settings: old, letterhead }: Company,
  next: Settings,
  confirmCurrency = false,
): Promise<void> {
  const differs = (name: keyof Settings) => next[name] !== old[name];
  if (![...letterheadFields, ...addressParts, ...regionalSettings].some(differs)) return;
  const fields: Record<string, unknown> = Object.fromEntries(
    letterheadFields.filter(differs).map((name) => [name, next[name] || null]),
  );
  if (addressParts.some(differs) || differs("country")) {
    const hasAddress = addressParts.some((name) => next[name]);
    fields.address = hasAddress ? pickTexts(next, [...addressParts, "country"]) : null;
  }
  const body = {
    ...pickTexts(next, regionalSettings.filter(differs)),
    letterhead: fields,
    confirm_currency: confirmCurrency,
  };
  await api.patch("/company-settings", { body, header: ifMatch(letterhead ? etagOf(letterhead) : undefined) });
  // The letterhead goes last, because the setup ends when there is one.
  for (const queryKey of [["schema"], ["list", "site"], ["list", "letterhead"]])
    await queryClient.invalidateQueries({ queryKey });
}
