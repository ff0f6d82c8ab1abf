import type { Entity, Item } from "../api/types";
import { textOf } from "./Value";

// titleOf returns a record's display name.
export function titleOf(entity: Entity, item: Item): string {
  const parts = entity.title.map((name) => {
    const field = entity.fields.find((f) => f.name === name);
    return field ? textOf(field, item[name]) : "";
  });
  return parts.filter(Boolean).join(" ");
}
