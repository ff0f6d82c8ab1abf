import { useQuery } from "@tanstack/react-query";
import { all } from "./people";

export interface Territory {
  id: string;
  token: string;
  code: string;
  name: string;
}

export interface Site {
  id: string;
  token: string;
  name: string;
  city: string;
  territories: string[]; // codes
  home: string;
  lease?: number; // hours
}

export const useTerritories = () =>
  useQuery({
    queryKey: ["list", "territory", "all"],
    queryFn: async ({ signal }) =>
      (await all("territory", { sort: "name" }, signal)).map(
        (it): Territory => ({ id: it.id, token: it.token, code: String(it.code), name: String(it.name ?? it.code) }),
      ),
  });

export const useSites = () =>
  useQuery({
    queryKey: ["list", "site", "all"],
    queryFn: async ({ signal }) =>
      (await all("site", { sort: "name" }, signal)).map(
        (it): Site => ({
          id: it.id,
          token: it.token,
          name: String(it.name),
          city: String(it.city ?? ""),
          territories: (it.territories as string[] | undefined) ?? [],
          home: String(it.home_territory ?? ""),
          lease: it.lease_hours as number | undefined,
        }),
      ),
  });
