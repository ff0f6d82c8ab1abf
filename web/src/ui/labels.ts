import { i18n } from "@lingui/core";
import type { Entity, Field, Schema } from "../api/types";

let last: { from: Schema; locale: string; schema: Schema } | undefined;

// spoken is a schema whose labels are in the language of the app. What the company has named itself
// stays as it is, unless it has said what that is called in this language.
export function spoken(from: Schema): Schema {
  if (last?.from !== from || last.locale !== i18n.locale) {
    last = { from, locale: i18n.locale, schema: { ...from, entities: from.entities.map(entity) } };
  }
  return last.schema;
}

function entity(e: Entity): Entity {
  const own = e.translations?.[i18n.locale] ?? {};
  const label = (text: string) => own[text] ?? translated("label", text);
  return {
    ...e,
    label: label(e.label),
    plural: label(e.plural),
    shown: { ...e.shown, page: e.shown.page?.map((s) => ({ ...s, label: label(s.label) })) },
    fields: e.fields.map((f) => ({
      ...f,
      label: label(f.label),
      options: f.options?.map((o) => {
        const text = o.label ?? o.value;
        return { ...o, label: own[text] ?? translated("choice", text) };
      }),
    })),
  };
}

function translated(kind: "label" | "choice", text: string): string {
  const id = `${kind}/${text}`;
  return id in i18n.messages ? i18n._(id) : text;
}

// labelOf is what an entity, a field or a section of a page is called.
export const labelOf = (thing: { label: string }): string => thing.label;

// pluralOf is what many records of an entity are called.
export const pluralOf = (entity: Pick<Entity, "plural">): string => entity.plural;

// choiceOf is what a value of a choice field is called.
export const choiceOf = (field: Pick<Field, "options">, value: string): string =>
  field.options?.find((o) => o.value === value)?.label ?? value;
