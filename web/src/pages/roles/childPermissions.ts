import { actions, type Permission } from "../../api/permissions";
import type { Entity } from "../../api/types";

// Entities that hold per-user data, created by the user or by the app.
const perUserEntities = [
  "saved_view",
  "share",
  "favorite",
  "follow",
  "notification_state",
  "mass_update",
  "mass_update_part",
  "break_glass",
];

export const isForPerUserEntity = (permission: Permission) => perUserEntities.includes(permission.entity);

const parentOf = (child: Entity | undefined) => child?.fields.find((f) => f.name === child.parent)?.target;

const sameLevels = (a: Permission, b: Permission) => actions.every((action) => a[action] === b[action]);

// followsParent reports whether the permission for a child entity, such as order lines, matches that of
// its parent and has no field restrictions.
export function followsParent(permission: Permission, permissions: Permission[], entities: Entity[]): boolean {
  const entity = entities.find((e) => e.name === permission.entity);
  const parent = permissions.find((p) => p.entity === parentOf(entity));
  const hasFieldRestrictions = permission.hidden.length + permission.fixed.length + permission.only.length > 0;
  return entity?.owned === true && parent !== undefined && sameLevels(permission, parent) && !hasFieldRestrictions;
}

// updatePermission returns permissions with one entity's permission replaced. Child entities that had the
// same access levels as that entity (see followsParent) get the new levels too.
export function updatePermission(permission: Permission, permissions: Permission[], entities: Entity[]): Permission[] {
  const levels = Object.fromEntries(actions.map((action) => [action, permission[action]]));
  return permissions.map((p) => {
    if (p.entity === permission.entity) return permission;
    const child = parentOf(entities.find((e) => e.name === p.entity)) === permission.entity;
    return child && followsParent(p, permissions, entities) ? { ...p, ...levels } : p;
  });
}
