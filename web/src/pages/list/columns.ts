import { useLocalStorage } from "@mantine/hooks";
import type { Field, Kind } from "../../api/types";

const widths: Partial<Record<Kind, number>> = {
  bool: 90,
  integer: 110,
  decimal: 140,
  date: 120,
  instant: 180,
  choice: 150,
  address: 260,
};

export const minColumnWidth = 60; // pixels

export const defaultWidthOf = (field: Field) => widths[field.kind] ?? 200;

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
