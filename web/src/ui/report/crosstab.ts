import { compareGroups, groupLabel, type Header, type Row, type Shape } from "./shape";

// A Crosstab has the first group as rows and the second as columns. Values are identified by key, because
// names may not be unique.
interface Crosstab {
  columns: { key: string; name: string }[];
  lines: { key: string; name: string; cells: (Row | undefined)[] }[];
}

export function crosstabOf(shape: Shape): Crosstab {
  const [rowHeader, columnHeader] = shape.groups as [Header, Header];
  const keyOf = (row: Row) => JSON.stringify(row.groups[1] ?? null);
  const columns = [...new Map(shape.rows.map((row) => [keyOf(row), row.groups[1]]))]
    .sort(([, a], [, b]) => compareGroups(columnHeader, a, b))
    .map(([key, value]) => ({ key, name: groupLabel(columnHeader, value) }));
  const columnIndex = new Map(columns.map((c, i) => [c.key, i]));
  const lines = new Map<string, Crosstab["lines"][number]>();
  for (const row of shape.rows) {
    const key = JSON.stringify([row.groups[0], row.currency]);
    const name = [groupLabel(rowHeader, row.groups[0]), row.currency].filter(Boolean).join(" · ");
    const line = lines.get(key) ?? { key, name, cells: columns.map(() => undefined) };
    line.cells[columnIndex.get(keyOf(row)) ?? 0] = row;
    lines.set(key, line);
  }
  return { columns, lines: [...lines.values()] };
}
