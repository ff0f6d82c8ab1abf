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

export const narrowest = 60; // pixels

export const widthOf = (field: Field) => widths[field.kind] ?? 200;

export const isNumber = (field: Field) => field.kind === "integer" || field.kind === "decimal";

export const changeable = (f: Field) => !f.read_only && !f.immutable && f.kind !== "sealed";

// named returns the fields of these names that there are, in this order.
export const named = (fields: Field[], names: string[]) =>
  names.map((name) => fields.find((f) => f.name === name)).filter((f) => f !== undefined);

interface Columns {
  fields?: string; // names; none: those that the entity shows by itself
  widths?: Record<string, number>; // pixels
}

// useColumns remembers in this browser how somebody likes the columns of an entity.
export const useColumns = (entity: string) =>
  useLocalStorage<Columns>({ key: `tradepost.columns.${entity}`, defaultValue: {}, getInitialValueInEffect: false });

// moved puts the name before another one, or last.
export function moved(names: string[], name: string, before?: string): string[] {
  if (name === before) return names;
  const rest = names.filter((n) => n !== name);
  const at = before === undefined ? -1 : rest.indexOf(before);
  return rest.toSpliced(at < 0 ? rest.length : at, 0, name);
}
