import type { User } from "../../api/people";
import { type Action, actions, every, type Level, levels, type Right } from "../../api/rights";

// An Effect is what some users may do after a change that they could not before, or no more. Entities that
// have it in common stand together.
export interface Effect {
  entities: string[];
  action: Action;
  from: Level;
  to: Level;
  field?: string; // that they see, or do not see, from now on: then from and to say whether
  users: User[];
}

type Rights = Map<string, Right>; // by role and entity

const keyOf = (role: string, entity: string) => `${role} ${entity}`;
const byKey = (rights: Right[]): Rights => new Map(rights.map((r) => [keyOf(r.role, r.entity), r]));

// partsOf are the rights of a user's roles for an entity, as the node reads them (access/role.go).
function partsOf(user: User, rights: Rights, entity: string): Right[] {
  const roles = user.roles.length > 0 ? user.roles : ["unassigned"];
  return roles
    .map((role) => rights.get(keyOf(role, entity)) ?? rights.get(keyOf(role, every)))
    .filter((r) => r !== undefined);
}

const farthest = (parts: Right[], action: Action) => Math.max(0, ...parts.map((p) => levels.indexOf(p[action])));

const reach = (parts: Right[], action: Action): Level =>
  levels[Math.min(farthest(parts, action), farthest(parts, "read"))] ?? "none";

const sees = (parts: Right[], field: string): boolean =>
  farthest(parts, "read") > 0 &&
  parts.some(
    (p) =>
      levels.indexOf(p.read) === farthest(parts, "read") &&
      !p.hidden.includes(field) &&
      (p.only.length === 0 || p.only.includes(field)),
  );

// effects says who gains and who loses what by a change of rights.
export function effects(
  before: Right[],
  after: Right[],
  users: User[],
  entities: { name: string; fields: { name: string }[] }[],
): Effect[] {
  const [was, is] = [byKey(before), byKey(after)];
  const found = new Map<string, Effect>();
  const add = (entity: string, user: User, effect: Omit<Effect, "entities" | "users">) => {
    const key = [entity, effect.action, effect.from, effect.to, effect.field].join(" ");
    const known = found.get(key);
    if (known) known.users.push(user);
    else found.set(key, { ...effect, entities: [entity], users: [user] });
  };
  for (const { name, fields } of entities) {
    for (const user of users.filter((u) => u.active)) {
      const [old, now] = [partsOf(user, was, name), partsOf(user, is, name)];
      for (const action of actions) {
        const [from, to] = [reach(old, action), reach(now, action)];
        if (from !== to) add(name, user, { action, from, to });
      }
      if (reach(old, "read") === "none" || reach(now, "read") === "none") continue;
      for (const { name: field } of fields) {
        const [saw, sights] = [sees(old, field), sees(now, field)];
        if (saw !== sights)
          add(name, user, { action: "read", field, from: saw ? "all" : "none", to: sights ? "all" : "none" });
      }
    }
  }
  const joined = new Map<string, Effect>();
  for (const e of found.values()) {
    const key = [e.action, e.from, e.to, e.field && `${e.entities} ${e.field}`, ...e.users.map((u) => u.id)].join(" ");
    const known = joined.get(key);
    if (known) known.entities.push(...e.entities);
    else joined.set(key, e);
  }
  return [...joined.values()];
}

// gains reports whether an effect gives something.
export const gains = (e: Effect) => levels.indexOf(e.to) > levels.indexOf(e.from);
