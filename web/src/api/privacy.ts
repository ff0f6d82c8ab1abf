import { useQuery } from "@tanstack/react-query";
import { ask, get, page } from "./client";

// Somebody is a contact or a lead that may be the person.
export interface Somebody {
  id: string;
  entity: "contact" | "lead";
  title: string;
  email?: string;
  since: string;
  deleted?: boolean;
  erased?: boolean;
}

export interface Fate {
  id: string;
  entity: string;
  title: string;
  fate: "erased" | "named" | "cleaned" | "kept";
  why?: string;
  until?: string;
}

export interface Forgotten {
  records: Fate[];
  blocks: Fate[];
  alike: Somebody[];
  due?: string;
  erasures: string[];
}

interface Told {
  label: string;
  value: string;
}

export interface Known {
  at: string;
  node: string;
  records: { kind: string; title?: string; since: string; from: string; fields: Told[]; before?: Told[] }[];
  seen_by: { actor: string; action: string; times: number; first: string; last: string }[];
}

export interface Receipt {
  erasure: string;
  asked: string;
  by: string;
  reason?: string;
  records: number;
  nodes: { node: number; site: string; role: string; state: "forgotten" | "pending" | "removed"; at?: string }[];
  pending: number;
  due?: string;
  complete: boolean;
  signed: string;
}

export interface Due {
  rule: string;
  entity: string;
  action: string;
  active: boolean;
  count: number;
  held: number;
}

const names = (people: Somebody[]) => people.map((p) => `${p.entity}:${p.id}`);

export const findPeople = (q: string) => get<{ items: Somebody[] }>("person/find", { q });

export const exportPerson = (people: Somebody[]) => get<Known>("person/export", { of: names(people).join(",") });

export const erase = (people: Somebody[], more: { preview?: boolean; reason?: string; force?: boolean }) =>
  ask<Forgotten>("POST", "person/erase", { body: { of: names(people), reason: "", ...more } });

export const useErasures = () =>
  useQuery({
    queryKey: ["list", "erasure", "all"],
    queryFn: async ({ signal }) => (await page("erasure", { sort: "-created_at", limit: 50 }, signal)).items,
  });

export const useReceipt = (id: string) =>
  useQuery({
    queryKey: ["list", "erasure", "receipt", id],
    queryFn: ({ signal }) => get<Receipt>("person/receipt", { id }, signal),
  });

export const useRetention = () =>
  useQuery({
    queryKey: ["list", "retention_rule", "due"],
    queryFn: async ({ signal }) => (await get<{ items: Due[] }>("person/retention", {}, signal)).items,
  });
