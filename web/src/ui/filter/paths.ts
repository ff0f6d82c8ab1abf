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

// partsOf returns the parts of an address field, or nothing for another field.
export const partsOf = (f: Field): Field[] =>
  f.kind === "address"
    ? Object.entries(addressParts()).map(([name, label]) => nestedField(f, { ...f, name, label, kind: "text" }))
    : [];

// referenceColumns returns the columns of the reference tables that are joined to an entity.
export const referenceColumns = (schema: Schema, entity: Entity): Field[] =>
  schema.entities.flatMap((table) =>
    (table.reference?.joins ?? [])
      .filter((join) => join.entity === entity.name && !table.retired)
      .flatMap(({ name }) =>
        table.fields
          .filter((f) => !f.retired)
          .map((f) => nestedField({ name, label: name === table.name ? table.label : name }, f)),
      ),
  );

// pathsOf returns the most common paths: the entity's own fields, the parts of its addresses, the title and
// choice fields of linked entities, and the columns of reference tables.
export function pathsOf(schema: Schema, entity: Entity): Field[] {
  const paths = fieldsOf(entity).flatMap((f) => {
    const target = f.kind === "link" && schema.entities.find((e) => e.name === f.target);
    if (!target) return [...partsOf(f), f];
    const linkedFields = target.fields
      .filter((t) => !t.retired && (target.title.includes(t.name) || t.kind === "choice" || t.kind === "choices"))
      .map((t) => ({ ...t, label: labelOf(t) }));
    return [f, ...[...linkedFields, ...referenceColumns(schema, target)].map((t) => nestedField(f, t))];
  });
  return [...paths, ...referenceColumns(schema, entity)];
}

export const nestedField = (outer: Pick<Field, "name" | "label">, inner: Field): Field => ({
  ...inner,
  name: `${outer.name}.${inner.name}`,
  label: `${outer.label}: ${inner.label}`,
});
