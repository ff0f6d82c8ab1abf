import { actions, type Right } from "../../api/rights";
import type { Entity } from "../../api/types";

// People keep these for themselves, or the app does for them.
const personal = ["saved_view", "share", "favourite", "mass_update", "mass_update_part", "emergency"];

export const isPersonal = (right: Right) => personal.includes(right.entity);

const wholeOf = (part: Entity | undefined) => part?.fields.find((f) => f.name === part.parent)?.target;

const alike = (a: Right, b: Right) => actions.every((action) => a[action] === b[action]);

// follows reports whether a right says of the parts of a record, as the lines of an order, what another one
// says of the whole.
export function follows(right: Right, rights: Right[], entities: Entity[]): boolean {
  const entity = entities.find((e) => e.name === right.entity);
  const whole = rights.find((r) => r.entity === wholeOf(entity));
  const special = right.hidden.length + right.fixed.length + right.only.length > 0;
  return entity?.owned === true && whole !== undefined && alike(right, whole) && !special;
}

// put changes one right, and with it those that follow it.
export function put(right: Right, rights: Right[], entities: Entity[]): Right[] {
  const levels = Object.fromEntries(actions.map((action) => [action, right[action]]));
  return rights.map((r) => {
    if (r.entity === right.entity) return right;
    const part = wholeOf(entities.find((e) => e.name === r.entity)) === right.entity;
    return part && follows(r, rights, entities) ? { ...r, ...levels } : r;
  });
}
