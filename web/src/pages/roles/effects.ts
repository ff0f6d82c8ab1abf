import {
  type AccessLevel,
  type Action,
  accessLevels,
  actions,
  anyEntity,
  type Permission,
} from "../../api/permissions";
import type { User } from "../../api/users";

// An Effect is access that some users gain or lose when permissions change. One Effect lists all entities
// for which the same users get the same change.
export interface Effect {
  entities: string[];
  action: Action;
  from: AccessLevel;
  to: AccessLevel;
  field?: string; // set if a field's visibility changes; from and to are then "all" or "none"
  users: User[];
}

interface EntityInfo {
  name: string;
  scope: string;
  fields: { name: string }[];
}

type PermissionMap = Map<string, Permission>; // keyed by role and entity

const keyOf = (role: string, entity: string) => `${role} ${entity}`;
const byKey = (permissions: Permission[]): PermissionMap =>
  new Map(permissions.map((permission) => [keyOf(permission.role, permission.entity), permission]));

// permissionsFor returns the permissions of a user's roles for an entity. It mirrors the server's logic in
// crm/access/role.go.
function permissionsFor(user: User, permissions: PermissionMap, entity: EntityInfo): Permission[] {
  const fallback = (role: string): Permission | undefined => {
    const permission = permissions.get(keyOf(role, anyEntity));
    if (!permission || entity.scope === "territory" || hasFullAccess(permission, permissions)) return permission;
    return { ...permission, create: "none", edit: "none", delete: "none" };
  };
  return user.roles
    .map((role) => permissions.get(keyOf(role, entity.name)) ?? fallback(role))
    .filter((permission) => permission !== undefined);
}

// hasFullAccess reports whether a default permission allows everything and is the only one of its role.
const hasFullAccess = (permission: Permission, permissions: PermissionMap) =>
  actions.every((action) => permission[action] === "all") &&
  [...permissions.values()].every((other) => other === permission || other.role !== permission.role);

const highestLevelIndex = (permissions: Permission[], action: Action) =>
  Math.max(0, ...permissions.map((p) => accessLevels.indexOf(p[action])));

const effectiveLevel = (permissions: Permission[], action: Action): AccessLevel =>
  accessLevels[Math.min(highestLevelIndex(permissions, action), highestLevelIndex(permissions, "read"))] ?? "none";

const canViewField = (permissions: Permission[], field: string): boolean =>
  highestLevelIndex(permissions, "read") > 0 &&
  permissions.some(
    (p) =>
      accessLevels.indexOf(p.read) === highestLevelIndex(permissions, "read") &&
      !p.hidden.includes(field) &&
      (p.only.length === 0 || p.only.includes(field)),
  );

// computeEffects computes which users gain or lose access when permissions change.
export function computeEffects(
  before: Permission[],
  after: Permission[],
  users: User[],
  entities: EntityInfo[],
): Effect[] {
  const [oldByKey, newByKey] = [byKey(before), byKey(after)];
  const perEntity = new Map<string, Effect>();
  const add = (entity: string, user: User, effect: Omit<Effect, "entities" | "users">) => {
    const key = [entity, effect.action, effect.from, effect.to, effect.field].join(" ");
    const existing = perEntity.get(key);
    if (existing) existing.users.push(user);
    else perEntity.set(key, { ...effect, entities: [entity], users: [user] });
  };
  for (const entity of entities) {
    const { name, fields } = entity;
    for (const user of users.filter((u) => u.active)) {
      const [oldPermissions, newPermissions] = [
        permissionsFor(user, oldByKey, entity),
        permissionsFor(user, newByKey, entity),
      ];
      for (const action of actions) {
        const [from, to] = [effectiveLevel(oldPermissions, action), effectiveLevel(newPermissions, action)];
        if (from !== to) add(name, user, { action, from, to });
      }
      if (effectiveLevel(oldPermissions, "read") === "none" || effectiveLevel(newPermissions, "read") === "none")
        continue;
      for (const { name: field } of fields) {
        const [wasVisible, isVisible] = [canViewField(oldPermissions, field), canViewField(newPermissions, field)];
        if (wasVisible !== isVisible)
          add(name, user, { action: "read", field, from: wasVisible ? "all" : "none", to: isVisible ? "all" : "none" });
      }
    }
  }
  const grouped = new Map<string, Effect>();
  for (const e of perEntity.values()) {
    const key = [e.action, e.from, e.to, e.field && `${e.entities} ${e.field}`, ...e.users.map((u) => u.id)].join(" ");
    const existing = grouped.get(key);
    if (existing) existing.entities.push(...e.entities);
    else grouped.set(key, e);
  }
  return [...grouped.values()];
}

// isGain reports whether an effect increases access.
export const isGain = (e: Effect) => accessLevels.indexOf(e.to) > accessLevels.indexOf(e.from);
