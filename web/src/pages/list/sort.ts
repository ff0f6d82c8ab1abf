import type { Field } from "../../api/types";

type Direction = "ascending" | "descending" | "none";

export const sortable = (field: Field) => !["choices", "address", "encrypted"].includes(field.kind);

export function directionOf(sort: string, name: string): Direction {
  const keys = sort.split(",");
  return keys.includes(name) ? "ascending" : keys.includes(`-${name}`) ? "descending" : "none";
}

// toggleSort returns the sort after a click on a column: ascending, descending, then unsorted. With
// keepOthers, the other sort keys stay and a new column is added as a tiebreaker.
export function toggleSort(sort: string, name: string, keepOthers = false): string {
  const next = { none: name, ascending: `-${name}`, descending: "" }[directionOf(sort, name)];
  if (!keepOthers) return next;
  const keys = sort.split(",").filter(Boolean);
  const index = keys.findIndex((key) => key.replace("-", "") === name);
  if (index < 0) return [...keys, next].join(",");
  return keys.toSpliced(index, 1, ...(next ? [next] : [])).join(",");
}
