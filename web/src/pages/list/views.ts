import type { Entity } from "../../api/types";
import type { View } from "../../api/views";
import { allOf, searchFilter } from "../../ui/filter/text";
import type { ListParams } from "./params";

const isChoice = (entity: Entity, name: string) => entity.fields.some((f) => f.name === name && f.kind === "choice");

// viewToParams converts a saved view to list parameters. A view that is grouped by a choice field opens as
// a board, and one that is grouped by any other field opens as grouped rows.
export function viewToParams(entity: Entity, view?: Partial<View>): ListParams {
  const { id = "", filter = "", fields = "", sort = "", group = "" } = view ?? {};
  const board = isChoice(entity, group) ? group : "";
  return { view: id, filter, fields, sort, q: "", board, group: board ? "" : group };
}

// paramsToView converts list parameters to a saved view. A saved view cannot represent a map, or rows grouped
// by a choice field, so those are saved as a table.
export function paramsToView(entity: Entity, { filter, q, fields, sort, board, group: rowGroup }: ListParams) {
  const group = isChoice(entity, board) ? board : isChoice(entity, rowGroup) ? "" : rowGroup;
  return { filter: allOf(filter, searchFilter(entity, q)), fields, sort, group };
}
