import { i18n } from "@lingui/core";
import type { Entity, Field, Schema } from "../../api/types";
import { labelOf } from "../labels";

// fieldsOf returns an entity's active fields, plus the created and updated timestamps.
export function fieldsOf(entity: Entity): Field[] {
  const instant = (id: number, name: string, label: string): Field => ({
    id,
    name,
    label,
    kind: "instant",
    read_only: true,
  });
  const fields = entity.fields.filter((f) => !f.retired).map((f) => ({ ...f, label: labelOf(f) }));
  const timestampFields = [
    instant(1, "created_at", i18n.t("Created")),
    instant(3, "updated_at", i18n.t("Last modified")),
  ];
  return [...fields, ...timestampFields.filter((f) => !fields.some((o) => o.name === f.name))];
}

const addressParts = () => ({
  city: i18n.t("City"),
  postal_code: i18n.t("Postal code"),
  state: i18n.t("State or region"),
  country: i18n.t("Country"),
  street: i18n.t("Street"),
});

// pathsOf returns the fields that a filter can use: the entity's own fields, the parts of its addresses,
// and the title and choice fields of linked entities.
export function pathsOf(schema: Schema, entity: Entity): Field[] {
  return fieldsOf(entity).flatMap((f) => {
    if (f.kind === "address") {
      const fields = Object.entries(addressParts()).map(([name, label]) =>
        nestedField(f, { ...f, name, label, kind: "text" }),
      );
      return [...fields, f];
    }
    const target = f.kind === "link" && schema.entities.find((e) => e.name === f.target);
    if (!target) return [f];
    const linkedFields = target.fields.filter(
      (t) => !t.retired && (target.title.includes(t.name) || t.kind === "choice" || t.kind === "choices"),
    );
    return [f, ...linkedFields.map((t) => nestedField(f, { ...t, label: labelOf(t) }))];
  });
}

export const nestedField = (outer: Pick<Field, "name" | "label">, inner: Field): Field => ({
  ...inner,
  name: `${outer.name}.${inner.name}`,
  label: `${outer.label}: ${inner.label}`,
});
