import { Table } from "@mantine/core";
import { Records } from "./ReportTable";
import { type Head, named, type Row, type Shape, written } from "./shape";

interface Props {
  entity: string;
  shape: Shape;
  label: string;
}

// Pivot has the first group down and the second across, with the first measure where they meet.
export function Pivot({ entity, shape, label }: Props) {
  const [down, across] = shape.groups as [Head, Head];
  const measure = shape.measures[0] as Head;
  const lines = new Map<string, { name: string; cells: Map<string, Row> }>();
  const columns = new Set<string>();
  for (const row of shape.rows) {
    const name = [named(down, row.groups[0]), row.currency].filter(Boolean).join(" · ");
    const line = lines.get(name) ?? { name, cells: new Map() };
    const column = named(across, row.groups[1]);
    columns.add(column);
    line.cells.set(column, row);
    lines.set(name, line);
  }
  const order = (across.field.options ?? []).map((o) => o.label ?? o.value);
  const names = across.bucket
    ? [...new Set(shape.rows.map((r) => r.groups[1]).toSorted())].map((v) => named(across, v))
    : [...columns].toSorted((a, b) => order.indexOf(a) - order.indexOf(b));
  return (
    <Table.ScrollContainer minWidth={0} scrollAreaProps={{ viewportProps: { tabIndex: 0 } }} type="native">
      <Table aria-label={label} verticalSpacing={5} withColumnBorders>
        <Table.Thead>
          <Table.Tr>
            <Table.Th>{down.label}</Table.Th>
            {names.map((n) => (
              <Table.Th key={n} ta="right">
                {n}
              </Table.Th>
            ))}
          </Table.Tr>
        </Table.Thead>
        <Table.Tbody>
          {[...lines.values()].map((line) => (
            <Table.Tr key={line.name}>
              <Table.Th scope="row" fw={500}>
                {line.name}
              </Table.Th>
              {names.map((n) => {
                const row = line.cells.get(n);
                return (
                  <Table.Td key={n} ta="right">
                    {row && (
                      <Records entity={entity} filter={row.filter}>
                        {written(measure, row.values[0])}
                      </Records>
                    )}
                  </Table.Td>
                );
              })}
            </Table.Tr>
          ))}
        </Table.Tbody>
      </Table>
    </Table.ScrollContainer>
  );
}
