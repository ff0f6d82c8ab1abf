import type { Entity } from "../../api/types";
import type { View } from "../../api/views";
import { all, finding } from "../../ui/filter/text";
import type { Look } from "./look";

const isChoice = (entity: Entity, name: string) => entity.fields.some((f) => f.name === name && f.kind === "choice");

// lookOf opens a view. Its group makes a board if it is a choice, and sums if it is anything else.
export function lookOf(entity: Entity, view?: Partial<View>): Look {
  const { id = "", filter = "", fields = "", sort = "", group = "" } = view ?? {};
  const board = isChoice(entity, group) ? group : "";
  return { view: id, filter, fields, sort, q: "", board, sums: board ? "" : group };
}

// viewOf is what a view can keep of a look: not a map, nor sums by a choice.
export function viewOf(entity: Entity, { filter, q, fields, sort, board, sums }: Look) {
  const group = isChoice(entity, board) ? board : isChoice(entity, sums) ? "" : sums;
  return { filter: all(filter, finding(entity, q)), fields, sort, group };
}
