import { i18n } from "@lingui/core";
import { useSchema } from "../../api/hooks";
import { fieldsNamed } from "../../ui/labels";

// useMergeFields returns the menu of merge fields for a text about an entity, or about any record if it is "".
export function useMergeFields(entityName: string): { value: string; label: string }[] {
  const entities = useSchema().data?.entities ?? [];
  const group = (name: string, prefix: string, names?: string[], label?: string) => {
    const entity = entities.find((e) => e.name === name);
    if (!entity) return [];
    const onPage = entity.effective_layout.page?.flatMap((section) => section.fields ?? []);
    return fieldsNamed(entity, names ?? [...new Set([...entity.title, ...(onPage ?? [])])])
      .filter((f) => f.kind !== "encrypted")
      .map((f) => ({ value: `${prefix}.${f.name}`, label: `${label ?? entity.label}: ${f.label}` }));
  };
  return [
    { value: "recipient.name", label: i18n.t("Recipient") },
    ...group("contact", "recipient", ["salutation", "first_name", "last_name"], i18n.t("Recipient")),
    ...group(entityName, entityName),
    ...group("user", "sender", ["name", "title", "email", "phone"], i18n.t("Sender")),
    ...group("letterhead", "letterhead", ["name", "address", "phone", "website", "bank_details"]),
    { value: "today", label: i18n.t("Today") },
  ];
}
