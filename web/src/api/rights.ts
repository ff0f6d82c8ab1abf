import { useQuery } from "@tanstack/react-query";
import { get } from "./client";
import { all } from "./people";
import type { Api, Item } from "./types";

export const levels = ["none", "own", "team", "territory", "all"] as const;
export type Level = (typeof levels)[number];

export const actions = ["read", "create", "edit", "delete", "export", "reveal"] as const;
export type Action = (typeof actions)[number];

// A Right says how far a role may do what with the records of an entity; "*" stands for all that the role
// has no right of its own for.
export interface Right extends Record<Action, Level> {
  id: string; // "" until it is saved
  token: string;
  role: string;
  entity: string;
  hidden: string[];
  fixed: string[];
  only: string[];
  twoProofs: boolean;
}

export const every = "*";

export const rightOf = (it: Item): Right => ({
  ...(Object.fromEntries(actions.map((a) => [a, it[a] ?? "none"])) as Record<Action, Level>),
  id: it.id,
  token: String(it._token ?? it.token),
  role: String(it.role),
  entity: String(it.entity),
  hidden: (it.hidden as string[] | undefined) ?? [],
  fixed: (it.fixed as string[] | undefined) ?? [],
  only: (it.only as string[] | undefined) ?? [],
  twoProofs: it.two_proofs === true,
});

export const useRights = () =>
  useQuery({
    queryKey: ["list", "right", "all"],
    queryFn: async ({ signal }) => (await all("right", { sort: "role,entity" }, signal)).map(rightOf),
  });

export const rolesIn = (rights: Right[]): string[] => [...new Set(rights.map((r) => r.role))];

// A Reason says why somebody may, or may not, do something with a record.
export type Reason = Api["AccessReason"];

export type Explanation = Api["AccessExplanation"];

export const useExplanation = (user: string, entity: string, record: string) =>
  useQuery({
    queryKey: ["list", "right", "why", user, entity, record],
    queryFn: ({ signal }) => get(`user/${user}/rights`, { entity, record }, signal),
    enabled: user !== "" && record !== "",
  });
