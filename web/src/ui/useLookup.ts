import { i18n } from "@lingui/core";
import { useQuery } from "@tanstack/react-query";
import { fetchAll } from "../api/users";

export const territoryLookup = "territory.code";

// useLookup returns the labels of the keys that a lookup such as "site.name" can have.
export function useLookup(lookup: string, enabled = true) {
  const [entity = "", key = ""] = lookup.split(".");
  const label = lookup === territoryLookup ? "name" : key;
  const fields = [...new Set([key, label])].join();
  return useQuery({
    enabled,
    queryKey: ["list", entity, "lookup", key],
    queryFn: ({ signal }) => fetchAll(entity, { fields, sort: label }, signal),
    staleTime: Number.POSITIVE_INFINITY, // only a change of the entity alters it
    select: (items): Record<string, string> => ({
      ...Object.fromEntries(items.map((item) => [String(item[key]), String(item[label])])),
      ...(lookup === territoryLookup && { headoffice: i18n.t("Head office"), shared: i18n.t("All sites") }),
    }),
  });
}
