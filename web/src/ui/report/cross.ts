import { type Head, named, type Row, type Shape } from "./shape";

// A Cross has the first group down and the second across. Values are told apart by their keys: names may be alike.
export interface Cross {
  columns: { key: string; name: string }[];
  lines: { key: string; name: string; cells: (Row | undefined)[] }[];
}

export function crossOf(shape: Shape): Cross {
  const [down, across] = shape.groups as [Head, Head];
  const keyOf = (row: Row) => JSON.stringify(row.groups[1] ?? null);
  const place = (value: unknown) => across.field.options?.findIndex((o) => o.value === value) ?? 0;
  const order = (a: unknown, b: unknown) => (across.bucket ? String(a).localeCompare(String(b)) : place(a) - place(b));
  const columns = [...new Map(shape.rows.map((row) => [keyOf(row), row.groups[1]]))]
    .sort(([, a], [, b]) => order(a, b))
    .map(([key, value]) => ({ key, name: named(across, value) }));
  const at = new Map(columns.map((c, i) => [c.key, i]));
  const lines = new Map<string, Cross["lines"][number]>();
  for (const row of shape.rows) {
    const key = JSON.stringify([row.groups[0], row.currency]);
    const name = [named(down, row.groups[0]), row.currency].filter(Boolean).join(" · ");
    const line = lines.get(key) ?? { key, name, cells: columns.map(() => undefined) };
    line.cells[at.get(keyOf(row)) ?? 0] = row;
    lines.set(key, line);
  }
  return { columns, lines: [...lines.values()] };
}
