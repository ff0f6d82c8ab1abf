import type { GroupTotals } from "../../api/totals";
import type { Field, Item } from "../../api/types";

// columnValues returns a board's columns: the field's options in order, then any other values in use ("" for none).
export function columnValues(field: Field, groups: GroupTotals[] = []): string[] {
  return [...new Set([...(field.options ?? []).map((o) => o.value), ...groups.map((g) => String(g.value ?? ""))])];
}

export const choiceValueOf = (item: Item, field: Field) => String(item[field.name] ?? "");
