import { i18n } from "@lingui/core";
import type { ComboboxItem, OptionsFilter } from "@mantine/core";
import { useMemo } from "react";
import { useSchema } from "../../api/hooks";
import type { Entity, Field, Schema } from "../../api/types";
import { fieldsOf, nestedField, partsOf, pathsOf, referenceColumns } from "./paths";

// A Path is a field that a picker offers. Two links lead to thousands, so most are listed only during a search.
type Path = Field & { searchOnly?: boolean };

// behindLinks returns the paths of the entities that are the given number of links away.
function behindLinks(schema: Schema, entity: Entity, links: number, paths: (e: Entity) => Field[]): Field[] {
  if (links === 0) return paths(entity);
  return fieldsOf(entity).flatMap((f) => {
    const target = f.target && schema.entities.find((e) => e.name === f.target);
    return target ? behindLinks(schema, target, links - 1, paths).map((t) => nestedField(f, t)) : [];
  });
}

function withSearchOnly(listed: Path[], more: Field[]): Path[] {
  const names = new Set(listed.map((f) => f.name));
  return [...listed, ...more.filter((f) => !names.has(f.name)).map((f) => ({ ...f, searchOnly: true }))];
}

const linkedPathCache = new WeakMap<Schema, Record<string, Field[]>>();

// allPathsOf returns the listed paths, and then all others over one or two links.
export function allPathsOf(schema: Schema, entity: Entity, listed = pathsOf(schema, entity)): Path[] {
  const own = (e: Entity) => [
    ...fieldsOf(e)
      .filter((f) => !["encrypted", "file"].includes(f.kind))
      .flatMap((f) => [...partsOf(f), f]),
    ...referenceColumns(schema, e),
  ];
  const cache = linkedPathCache.get(schema) ?? {};
  const key = `${i18n.locale} ${entity.name}`;
  cache[key] ??= [1, 2].flatMap((links) => behindLinks(schema, entity, links, own));
  linkedPathCache.set(schema, cache);
  return withSearchOnly(listed, cache[key]);
}

// predicatesOf returns exists and segment as fields. The target of exists is the entity of the related records.
function predicatesOf(schema: Schema, entity: Entity): Field[] {
  const related = schema.entities
    .filter((e) => !e.system && !e.retired)
    .flatMap((e) => {
      const links = e.fields.filter((f) => f.target === entity.name && !f.retired);
      const implied =
        links.length === 1
          ? links[0]
          : (links.find((f) => f.name === e.parent) ?? links.find((f) => f.name === entity.name));
      return links.map(
        (f): Field => ({
          id: 0,
          kind: "bool",
          target: e.name,
          name: f === implied ? `exists(${e.name})` : `exists(${e.name}.${f.name})`,
          label: i18n.t("Related: {records}", { records: f === implied ? e.plural : `${e.plural} (${f.label})` }),
        }),
      );
    });
  return entity.name === "account"
    ? [{ id: 0, kind: "bool", name: "segment()", label: i18n.t("Segment") }, ...related]
    : related;
}

export const isSegment = (f: Field) => f.name.endsWith("segment()");
export const isPredicate = (f: Field) => f.name.endsWith(")");

// useFilterPaths returns everything that a filter on the entity can test. listed defaults to pathsOf.
export function useFilterPaths(name: string, listed?: Field[]): Path[] {
  const schema = useSchema().data;
  const entity = schema?.entities.find((e) => e.name === name);
  const [own = [], linked = []] = useMemo(
    () =>
      schema && entity ? [0, 1].map((links) => behindLinks(schema, entity, links, (e) => predicatesOf(schema, e))) : [],
    [schema, entity],
  );
  if (!schema || !entity) return listed ?? [];
  const common = [...(listed ?? pathsOf(schema, entity)), ...linked.filter(isSegment), ...own];
  return allPathsOf(schema, entity, withSearchOnly(common, linked));
}

const maxMatches = 100;

// pathOptions returns the props of a Select for the paths. A search matches all words, in any order.
export function pathOptions(paths: Path[]) {
  const data = paths.map((f) => ({ value: f.name, label: f.label, searchOnly: f.searchOnly }));
  const filter: OptionsFilter = ({ options, search }) => {
    const items = options as (ComboboxItem & Pick<Path, "searchOnly">)[];
    const words = search
      .toLowerCase()
      .split(/[\s:.]+/)
      .filter(Boolean);
    if (words.length === 0) return items.filter((o) => !o.searchOnly);
    return items.filter((o) => words.every((word) => o.label.toLowerCase().includes(word))).slice(0, maxMatches);
  };
  return { data, filter, searchable: true };
}

const comparedAs: Record<string, string> = {
  choice: "text",
  email: "text",
  url: "text",
  integer: "decimal",
  date: "instant",
};

// comparablePaths returns the paths that a field can be compared with.
export function comparablePaths(field: Field, paths: Path[]): Path[] {
  const kindOf = (f: Field) => comparedAs[f.kind] ?? f.kind;
  if (isPredicate(field) || ["choices", "address", "encrypted", "file"].includes(field.kind)) return [];
  return paths.filter(
    (f) => f.name !== field.name && !isPredicate(f) && kindOf(f) === kindOf(field) && f.target === field.target,
  );
}
