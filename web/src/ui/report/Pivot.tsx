import { Table } from "@mantine/core";
import { crosstabOf } from "./crosstab";
import { DrillDownLink } from "./ReportTable";
import { drillDownOf, formatValue, type Header, type Shape } from "./shape";

interface Props {
  entity: string;
  shape: Shape;
  label: string;
}

// shadeOf returns a background for a percentage. It is light enough to keep links readable.
const shadeOf = (percent: number) =>
  `color-mix(in srgb, var(--mantine-primary-color-filled) ${Math.min(Math.max(percent, 0), 100) * 0.16}%, transparent)`;

// Pivot shows the first group as rows, the second as columns, and the first measure in the cells.
export function Pivot({ entity, shape, label }: Props) {
  const rowHeader = shape.groups[0] as Header;
  const measure = shape.measures[0] as Header;
  const { columns, lines } = crosstabOf(shape);
  return (
    <Table.ScrollContainer minWidth={0} scrollAreaProps={{ viewportProps: { tabIndex: 0 } }} type="native">
      <Table aria-label={label} verticalSpacing={5} withColumnBorders>
        <Table.Thead>
          <Table.Tr>
            <Table.Th>{rowHeader.label}</Table.Th>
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
              <Table.Th scope="row" fw={500} style={{ whiteSpace: "nowrap" }}>
                {line.name}
              </Table.Th>
              {columns.map((c, i) => {
                const row = line.cells[i];
                return (
                  <Table.Td
                    key={c.key}
                    ta="right"
                    bg={measure.percent && row ? shadeOf(Number(row.values[0])) : undefined}
                  >
                    {row && (
                      <DrillDownLink entity={entity} {...drillDownOf(shape, row, measure)}>
                        {formatValue(measure, row.values[0])}
                      </DrillDownLink>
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
