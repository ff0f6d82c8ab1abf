import { useQuery } from "@tanstack/react-query";
import { ask, get, page } from "./client";
import type { Api } from "./types";

// Somebody is a contact or a lead that may be the person.
export type Somebody = Api["Somebody"];

export type Fate = Api["Fate"];

export type Known = Api["PrivacyExport"];

const names = (people: Somebody[]) => people.map((p) => `${p.entity}:${p.id}`);

export const findPeople = (q: string) => get("person/find", { q });

export const exportPerson = (people: Somebody[]) => get("person/export", { of: names(people).join(",") });

export const erase = (people: Somebody[], more: { preview?: boolean; reason?: string; force?: boolean }) =>
  ask("POST", "person/erase", { body: { of: names(people), reason: "", ...more } });

export const useErasures = () =>
  useQuery({
    queryKey: ["list", "erasure", "all"],
    queryFn: async ({ signal }) => (await page("erasure", { sort: "-created_at", limit: 50 }, signal)).items,
  });

export const useReceipt = (id: string) =>
  useQuery({
    queryKey: ["list", "erasure", "receipt", id],
    queryFn: ({ signal }) => get("person/receipt", { id }, signal),
  });

export const useRetention = () =>
  useQuery({
    queryKey: ["list", "retention_rule", "due"],
    queryFn: async ({ signal }) => (await get("person/retention", {}, signal)).items,
  });
