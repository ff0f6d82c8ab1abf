import type { Entity, Item, RecordRef } from "../api/types";
import { settingName } from "./labels";
import { textOf } from "./Value";

const isPerson = (entity: Entity) => entity.name === "contact" || entity.name === "lead";

// titleFieldNames returns the fields that titleOf reads.
export const titleFieldNames = (entity: Entity): string[] =>
  isPerson(entity) && entity.fields.some((f) => f.name === "email") ? [...entity.title, "email"] : entity.title;

// titleOf returns a record's display name. A person without a name is shown by email address, and a contact
// role without a role by its contact.
export function titleOf(entity: Entity, item: Item): string {
  if ((entity.option_source || entity.name === "retention_rule") && item.name) return settingName(item.name);
  const parts = entity.title.map((name) => {
    const field = entity.fields.find((f) => f.name === name);
    return field ? textOf(field, item[name]) : "";
  });
  const contact = entity.name === "contact_role" ? (item.contact as RecordRef | undefined)?.title : "";
  return parts.filter(Boolean).join(" ") || String((isPerson(entity) ? item.email : contact) ?? "");
}
