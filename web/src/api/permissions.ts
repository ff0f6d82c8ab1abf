import { useQuery } from "@tanstack/react-query";
import { api } from "./client";
import type { Api, Item } from "./types";
import { fetchAll } from "./users";

export const accessLevels = ["none", "own", "team", "territory", "all"] as const;
export type AccessLevel = (typeof accessLevels)[number];

export const actions = ["read", "create", "edit", "delete", "export", "reveal", "import"] as const;
export type Action = (typeof actions)[number];

// A Permission gives a role an access level for each action on an entity. The entity "*" is the default
// for entities that the role has no specific permission for.
export interface Permission extends Record<Action, AccessLevel> {
  id: string; // "" until it is saved
  etag: string;
  role: string;
  entity: string;
  hidden: string[];
  fixed: string[];
  only: string[];
  requireMfa: boolean;
}

export const anyEntity = "*";

const toPermission = (it: Item): Permission => ({
  ...(Object.fromEntries(actions.map((a) => [a, it[a] ?? "none"])) as Record<Action, AccessLevel>),
  id: it.id,
  etag: String(it._etag ?? it.etag),
  role: String(it.role),
  entity: String(it.entity),
  hidden: (it.hidden as string[] | undefined) ?? [],
  fixed: (it.fixed as string[] | undefined) ?? [],
  only: (it.only as string[] | undefined) ?? [],
  requireMfa: it.require_mfa === true,
});

export const usePermissions = () =>
  useQuery({
    queryKey: ["list", "permission", "all"],
    queryFn: async ({ signal }) => (await fetchAll("permission", { sort: "role,entity" }, signal)).map(toPermission),
  });

export const rolesIn = (permissions: Permission[]): string[] => [...new Set(permissions.map((r) => r.role))];

// An AccessReason explains why a user can or cannot perform an action on a record.
export type AccessReason = Api["AccessReason"];

export type AccessExplanation = Api["AccessExplanation"];

export const useAccessExplanation = (user: string, entity: string, record: string) =>
  useQuery({
    queryKey: ["list", "permission", "why", user, entity, record],
    queryFn: ({ signal }) =>
      api.get("/user/{id}/permissions", { path: { id: user }, query: { entity, record }, signal }),
    enabled: user !== "" && record !== "",
  });
