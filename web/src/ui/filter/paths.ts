import { i18n } from "@lingui/core";
import type { Entity, Field, Schema } from "../../api/types";
import { labelOf } from "../labels";

// fieldsOf returns what records of the entity can show.
export function fieldsOf(entity: Entity): Field[] {
  const instant = (id: number, name: string, label: string): Field => ({
    id,
    name,
    label,
    kind: "instant",
    read_only: true,
  });
  const own = entity.fields.filter((f) => !f.retired).map((f) => ({ ...f, label: labelOf(f) }));
  const common = [instant(1, "created_at", i18n.t("Created")), instant(3, "updated_at", i18n.t("Changed"))];
  return [...own, ...common.filter((f) => !own.some((o) => o.name === f.name))];
}

const parts = () => ({
  city: i18n.t("City"),
  postal_code: i18n.t("Postal code"),
  state: i18n.t("State"),
  country: i18n.t("Country"),
  street: i18n.t("Street"),
});

// pathsOf are the fields that a filter can ask for: the record's own, the parts of its addresses, and
// what names and marks the records that it links to.
export function pathsOf(schema: Schema, entity: Entity): Field[] {
  return fieldsOf(entity).flatMap((f) => {
    if (f.kind === "address") {
      const own = Object.entries(parts()).map(([name, label]) => within(f, { ...f, name, label, kind: "text" }));
      return [...own, f];
    }
    const target = f.kind === "link" && schema.entities.find((e) => e.name === f.target);
    if (!target) return [f];
    const near = target.fields.filter(
      (t) => !t.retired && (target.title.includes(t.name) || t.kind === "choice" || t.kind === "choices"),
    );
    return [f, ...near.map((t) => within(f, { ...t, label: labelOf(t) }))];
  });
}

const within = (outer: Field, inner: Field): Field => ({
  ...inner,
  name: `${outer.name}.${inner.name}`,
  label: `${outer.label}: ${inner.label}`,
});
