import { i18n } from "@lingui/core";
import { Anchor, Table } from "@mantine/core";
import { Link } from "@tanstack/react-router";
import { named, type Shape, written } from "./shape";

interface Props {
  entity: string;
  shape: Shape;
  label: string;
}

// ReportTable shows each row, which leads to its records, and the totals.
export function ReportTable({ entity, shape, label }: Props) {
  const heads = [...shape.groups, ...(shape.currency ? [shape.currency] : [])];
  const total = shape.rows.length > 1 && shape.groups.length > 0 && shape.totals.some((t) => t !== null);
  return (
    <Table.ScrollContainer minWidth={0} scrollAreaProps={{ viewportProps: { tabIndex: 0 } }} type="native">
      <Table aria-label={label} verticalSpacing={5} highlightOnHover>
        <Table.Thead>
          <Table.Tr>
            {heads.map((h) => (
              <Table.Th key={h.field.name}>{h.label}</Table.Th>
            ))}
            {shape.measures.map((m) => (
              <Table.Th key={m.field.name} ta="right">
                {m.label}
              </Table.Th>
            ))}
          </Table.Tr>
        </Table.Thead>
        <Table.Tbody>
          {shape.rows.map((row) => (
            <Table.Tr key={JSON.stringify([row.groups, row.currency])}>
              {shape.groups.map((h, i) => (
                <Table.Td key={h.field.name}>
                  {i === 0 ? (
                    <Records entity={entity} filter={row.filter}>
                      {named(h, row.groups[0])}
                    </Records>
                  ) : (
                    named(h, row.groups[i])
                  )}
                </Table.Td>
              ))}
              {shape.currency && <Table.Td>{row.currency}</Table.Td>}
              {shape.measures.map((m, i) => (
                <Table.Td key={m.field.name} ta="right" style={{ fontVariantNumeric: "tabular-nums" }}>
                  {i === 0 && heads.length === (shape.currency ? 1 : 0) ? (
                    <Records entity={entity} filter={row.filter}>
                      {written(m, row.values[i]) || "–"}
                    </Records>
                  ) : (
                    written(m, row.values[i])
                  )}
                </Table.Td>
              ))}
            </Table.Tr>
          ))}
        </Table.Tbody>
        {total && (
          <Table.Tfoot>
            <Table.Tr>
              <Table.Th colSpan={heads.length}>{i18n.t("Total")}</Table.Th>
              {shape.measures.map((m, i) => (
                <Table.Th key={m.field.name} ta="right" style={{ fontVariantNumeric: "tabular-nums" }}>
                  {written(m, shape.totals[i])}
                </Table.Th>
              ))}
            </Table.Tr>
          </Table.Tfoot>
        )}
      </Table>
    </Table.ScrollContainer>
  );
}

// Records leads to the list of just the records that a number is of.
export function Records(props: { entity: string; filter: string; children: React.ReactNode; inherit?: boolean }) {
  return (
    <Anchor
      component={Link}
      to="/$entity"
      params={{ entity: props.entity } as never}
      search={(props.filter ? { filter: props.filter } : {}) as never}
      inherit
    >
      {props.children}
    </Anchor>
  );
}
