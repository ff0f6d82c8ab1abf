import { i18n } from "@lingui/core";
import type { Entity, Field, Schema } from "../api/types";

let cache: { from: Schema; locale: string; schema: Schema } | undefined;

// localizeSchema translates a schema's labels into the current language. Custom labels are unchanged
// unless the schema has a translation for them.
export function localizeSchema(from: Schema): Schema {
  if (cache?.from !== from || cache.locale !== i18n.locale) {
    cache = { from, locale: i18n.locale, schema: { ...from, entities: from.entities.map(localizeEntity) } };
  }
  return cache.schema;
}

// labelOfName returns the label for the name of an entity, field or option in a server message. It uses the schema that
// was localized last.
export function labelOfName(name: string): string | undefined {
  const entities = cache?.schema.entities.filter((e) => !e.system) ?? [];
  const fields = entities.flatMap((e) => e.fields);
  const named = [...entities, ...fields].find((item) => item.name === name.replaceAll(" ", "_"));
  return (named ?? fields.flatMap((f) => f.options ?? []).find((o) => o.value === name))?.label;
}

function localizeEntity(e: Entity): Entity {
  const translations = e.translations?.[i18n.locale] ?? {};
  const label = (text: string) => translations[text] ?? translateOrKeep("label", text);
  return {
    ...e,
    label: label(e.label),
    plural: label(e.plural),
    effective_layout: {
      ...e.effective_layout,
      page: e.effective_layout.page?.map((s) => ({ ...s, label: label(s.label) })),
    },
    fields: e.fields.map((f) => ({
      ...f,
      label:
        translations[f.label] ?? findTranslation(`label/${e.name}/${f.label}`) ?? translateOrKeep("label", f.label),
      options: f.options?.map((o) => {
        const text = o.label ?? o.value;
        const ofEntity = findTranslation(`choice/${e.name}/${text}`);
        return { ...o, label: translations[text] ?? ofEntity ?? translateOrKeep("choice", text) };
      }),
    })),
  };
}

const findTranslation = (id: string) => (id in i18n.messages ? i18n._(id) : undefined);

const translateOrKeep = (kind: "label" | "choice", text: string) => findTranslation(`${kind}/${text}`) ?? text;

// settingName translates the name of a built-in pipeline, stage, payment term or retention rule.
export const settingName = (name: unknown): string => {
  const text = String(name);
  return i18n.locale === "en" ? text : translateOrKeep("choice", text);
};

// fieldsNamed returns the entity's active fields with the given names, in that order.
export const fieldsNamed = (entity: Entity, names?: string[] | null): Field[] =>
  (names ?? []).map((name) => entity.fields.find((f) => f.name === name && !f.retired)).filter((f) => f !== undefined);

// labelOf returns the label of an entity, a field or a page section.
export const labelOf = (item: { label: string }): string => item.label;

// pluralOf returns the plural label of an entity.
export const pluralOf = (entity: Pick<Entity, "plural">): string => entity.plural;

// choiceLabel returns the label of a choice value.
export const choiceLabel = (field: Pick<Field, "options">, value: string): string =>
  field.options?.find((o) => o.value === value)?.label ?? value;

// colon separates a label from its value. French puts a space before it.
export const colon = (): string => (i18n.locale === "fr" ? "\u00a0: " : ": ");
