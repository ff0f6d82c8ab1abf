import { Table } from "@mantine/core";
import type { ReactNode } from "react";
import classes from "./insights.module.css";

export interface Column<T> {
  label: string;
  cell: (row: T) => ReactNode; // use DrillDownLink for a value that counts records
  text?: boolean; // aligned left; the first column always is
}

// DataTable shows the rows of an analysis. It scrolls sideways if they do not fit.
export function DataTable<T>({ label, rows, columns }: { label: string; rows: T[]; columns: Column<T>[] }) {
  const classOf = (c: Column<T>) => (c.text || c === columns[0] ? undefined : classes.number);
  return (
    <Table.ScrollContainer minWidth={0} type="native" tabIndex={0}>
      <Table aria-label={label} verticalSpacing={5} highlightOnHover>
        <Table.Thead>
          <Table.Tr>
            {columns.map((c) => (
              <Table.Th key={c.label} ta={classOf(c) ? "right" : undefined}>
                {c.label}
              </Table.Th>
            ))}
          </Table.Tr>
        </Table.Thead>
        <Table.Tbody>
          {[...rows.entries()].map(([position, row]) => (
            <Table.Tr key={position}>
              {columns.map((c) => (
                <Table.Td key={c.label} className={classOf(c)}>
                  {c.cell(row)}
                </Table.Td>
              ))}
            </Table.Tr>
          ))}
        </Table.Tbody>
      </Table>
    </Table.ScrollContainer>
  );
}
