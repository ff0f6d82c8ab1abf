import { i18n } from "@lingui/core";
import { Anchor, Table } from "@mantine/core";
import { type ReactNode, Suspense, useState } from "react";
import { lazy } from "../lazy";
import { AnchorLink } from "../links";
import { type DrillDown, drillDownOf, formatValue, groupLabel, type Shape } from "./shape";

export const RecordsDialog = lazy(() => import("./RecordsDialog").then((m) => ({ default: m.RecordsDialog })));

interface Props {
  entity: string;
  shape: Shape;
  label: string;
}

// ReportTable shows a report's rows and totals. Each row links to its records.
export function ReportTable({ entity, shape, label }: Props) {
  const headers = [...shape.groups, ...(shape.currency ? [shape.currency] : [])];
  const showTotal = shape.rows.length > 1 && shape.groups.length > 0 && shape.totals.some((t) => t !== null);
  return (
    <Table.ScrollContainer minWidth={0} scrollAreaProps={{ viewportProps: { tabIndex: 0 } }} type="native">
      <Table aria-label={label} verticalSpacing={5} highlightOnHover>
        <Table.Thead>
          <Table.Tr>
            {headers.map((h) => (
              <Table.Th key={h.name ?? h.field.name}>{h.label}</Table.Th>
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
                <Table.Td key={h.name ?? h.field.name}>
                  {i === 0 ? (
                    <DrillDownLink entity={entity} {...drillDownOf(shape, row)}>
                      {groupLabel(h, row.groups[0])}
                    </DrillDownLink>
                  ) : (
                    groupLabel(h, row.groups[i])
                  )}
                </Table.Td>
              ))}
              {shape.currency && <Table.Td>{row.currency}</Table.Td>}
              {shape.measures.map((m, i) => (
                <Table.Td key={m.field.name} ta="right" style={{ fontVariantNumeric: "tabular-nums" }}>
                  {m.condition || (i === 0 && shape.groups.length === 0) ? (
                    <DrillDownLink entity={entity} {...drillDownOf(shape, row, m)}>
                      {formatValue(m, row.values[i]) || "–"}
                    </DrillDownLink>
                  ) : (
                    formatValue(m, row.values[i])
                  )}
                </Table.Td>
              ))}
            </Table.Tr>
          ))}
        </Table.Tbody>
        {showTotal && (
          <Table.Tfoot>
            <Table.Tr>
              <Table.Th colSpan={headers.length}>{i18n.t("Total")}</Table.Th>
              {shape.measures.map((m, i) => (
                <Table.Th key={m.field.name} ta="right" style={{ fontVariantNumeric: "tabular-nums" }}>
                  {formatValue(m, shape.totals[i])}
                </Table.Th>
              ))}
            </Table.Tr>
          </Table.Tfoot>
        )}
      </Table>
    </Table.ScrollContainer>
  );
}

// DrillDownLink opens the records behind a value.
export function DrillDownLink({
  entity,
  filter,
  lookup,
  children,
}: DrillDown & { entity: string; children: ReactNode }) {
  const [opened, setOpened] = useState(false);
  if (lookup)
    return (
      <>
        <Anchor component="button" inherit onClick={() => setOpened(true)}>
          {children}
        </Anchor>
        <Suspense>{opened && <RecordsDialog lookup={lookup} onClose={() => setOpened(false)} />}</Suspense>
      </>
    );
  return (
    <AnchorLink to="/$entity" params={{ entity }} search={filter ? { filter } : {}} inherit>
      {children}
    </AnchorLink>
  );
}
