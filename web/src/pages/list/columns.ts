import { useLocalStorage } from "@mantine/hooks";
import type { Entity, Field, Kind } from "../../api/types";
import { fieldsNamed } from "../../ui/labels";

const widths: Partial<Record<Kind, number>> = {
  bool: 100,
  integer: 110,
  decimal: 130,
  date: 116,
  instant: 150,
  choice: 132,
  phone: 150,
  link: 190,
  email: 220,
  address: 260,
};

export const minColumnWidth = 60; // pixels

export function defaultWidthOf(field: Field, isFirst: boolean): number {
  if (isFirst) return field.series ? 190 : 250;
  if (field.name === "stage") return 160;
  return field.target === "user" ? 150 : (widths[field.kind] ?? 170);
}

// totalWidthOf returns the pixels that the longest of a column's sums needs, with its currency code and decimals.
export function totalWidthOf(sums: ({ amount: string } | string)[]): number {
  const digits = sums.map((sum) => Number(typeof sum === "object" ? sum.amount : sum).toFixed(0).length);
  return 70 + 10 * Math.max(0, ...digits);
}

// titleColumnFields returns the fields that the first column shows. If that is a title field, it also shows those
// that have no column, so that a contact appears with the full name.
export function titleColumnFields(entity: Entity, columns: Field[]): Field[] {
  const [first, ...others] = columns;
  if (!first || !entity.title.includes(first.name)) return first ? [first] : [];
  return fieldsNamed(entity, entity.title).filter((f) => !others.some((c) => c.name === f.name));
}

export const columnLabel = (entity: Entity, columns: Field[], field: Field) =>
  field === columns[0] && titleColumnFields(entity, columns).length > 1 ? entity.label : field.label;

export const isNumericField = (field: Field) => field.kind === "integer" || field.kind === "decimal";

export const isEditable = (f: Field) => !f.read_only && !f.immutable && f.kind !== "encrypted";

// fieldsByName returns the named fields in the given order, skipping unknown names.
export const fieldsByName = (fields: Field[], names: string[]) =>
  names.map((name) => fields.find((f) => f.name === name)).filter((f) => f !== undefined);

interface ColumnPreferences {
  fields?: string; // comma-separated field names; undefined uses the entity's default columns
  widths?: Record<string, number>; // pixels
}

// useColumnPreferences stores the user's column preferences for an entity in this browser.
export const useColumnPreferences = (entity: string) =>
  useLocalStorage<ColumnPreferences>({
    key: `tradepost.columns.${entity}`,
    defaultValue: {},
    getInitialValueInEffect: false,
  });

// moveBefore moves a name in front of another one, or to the end.
export function moveBefore(names: string[], name: string, before?: string): string[] {
  if (name === before) return names;
  const rest = names.filter((n) => n !== name);
  const index = before === undefined ? -1 : rest.indexOf(before);
  return rest.toSpliced(index < 0 ? rest.length : index, 0, name);
}
