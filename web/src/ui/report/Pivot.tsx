import { Table } from "@mantine/core";
import { crossOf } from "./cross";
import { Records } from "./ReportTable";
import { type Head, type Shape, written } from "./shape";

interface Props {
  entity: string;
  shape: Shape;
  label: string;
}

// Pivot has the first group down and the second across, with the first measure where they meet.
export function Pivot({ entity, shape, label }: Props) {
  const down = shape.groups[0] as Head;
  const measure = shape.measures[0] as Head;
  const { columns, lines } = crossOf(shape);
  return (
    <Table.ScrollContainer minWidth={0} scrollAreaProps={{ viewportProps: { tabIndex: 0 } }} type="native">
      <Table aria-label={label} verticalSpacing={5} withColumnBorders>
        <Table.Thead>
          <Table.Tr>
            <Table.Th>{down.label}</Table.Th>
            {columns.map((c) => (
              <Table.Th key={c.key} ta="right">
                {c.name}
              </Table.Th>
            ))}
          </Table.Tr>
        </Table.Thead>
        <Table.Tbody>
          {lines.map((line) => (
            <Table.Tr key={line.key}>
              <Table.Th scope="row" fw={500}>
                {line.name}
              </Table.Th>
              {columns.map((c, i) => {
                const row = line.cells[i];
                return (
                  <Table.Td key={c.key} ta="right">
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
