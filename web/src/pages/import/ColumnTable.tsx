import { i18n } from "@lingui/core";
import { Badge, Select, Table, Text } from "@mantine/core";
import type { Column, Row } from "../../api/imports";
import type { Entity, Schema } from "../../api/types";
import classes from "./import.module.css";
import { pathOf, type Setup, targetsOf } from "./setup";

interface Props {
  schema: Schema;
  entity: Entity;
  setup: Setup;
  columns: Column[];
  rows: Row[];
  doubled: string[];
  onChange: (setup: Setup) => void;
}

// ColumnTable says where each column goes, with samples of what is in it.
export function ColumnTable({ schema, entity, setup, columns, rows, doubled, onChange }: Props) {
  const targets = targetsOf(schema, entity).map(({ value, label }) => ({ value, label }));
  const choices = (path: string) => [
    { value: "", label: i18n.t("– leave out –") },
    ...targets,
    ...(path && !targets.some((t) => t.value === path) ? [{ value: path, label: path }] : []),
  ];
  const samples = (i: number, first = "") =>
    [...new Set([first, ...rows.map((r) => r.cells[i]?.trim() ?? "")].filter(Boolean))].slice(0, 3).join(" · ");
  const faults = (header: string) => rows.filter((r) => r.columns?.includes(header)).length;
  return (
    <Table.ScrollContainer minWidth={560} scrollAreaProps={{ viewportProps: { tabIndex: 0 } }}>
      <Table aria-label={i18n.t("Columns of the file")}>
        <Table.Thead>
          <Table.Tr>
            <Table.Th>{i18n.t("Column")}</Table.Th>
            <Table.Th w={240}>{i18n.t("Goes to")}</Table.Th>
            <Table.Th>{i18n.t("For example")}</Table.Th>
            <Table.Th>{i18n.t("How sure")}</Table.Th>
          </Table.Tr>
        </Table.Thead>
        <Table.Tbody>
          {columns.map((column, i) => {
            const path = pathOf(setup, column);
            return (
              <Table.Tr key={column.header}>
                <Table.Th scope="row">{column.header.replace(/\?$/, "")}</Table.Th>
                <Table.Td>
                  <Select
                    size="xs"
                    aria-label={i18n.t("{column} goes to", { column: column.header })}
                    data={choices(path)}
                    value={path}
                    searchable
                    allowDeselect={false}
                    error={doubled.includes(column.header) ? i18n.t("Another column goes there.") : undefined}
                    onChange={(to) => onChange({ ...setup, columns: { ...setup.columns, [column.header]: to ?? "" } })}
                  />
                </Table.Td>
                <Table.Td>
                  <div className={classes.sample}>{samples(i, column.sample)}</div>
                </Table.Td>
                <Table.Td>
                  <Sure
                    column={column}
                    chosen={column.header in setup.columns}
                    path={path}
                    faults={faults(column.header)}
                  />
                </Table.Td>
              </Table.Tr>
            );
          })}
        </Table.Tbody>
      </Table>
    </Table.ScrollContainer>
  );
}

function Sure({ column, chosen, path, faults }: { column: Column; chosen: boolean; path: string; faults: number }) {
  const [text, color] =
    faults > 0
      ? [i18n.t("{n, plural, one {# cell does not fit} other {# cells do not fit}}", { n: faults }), "orange"]
      : chosen
        ? [i18n.t("as you said"), "blue"]
        : path === ""
          ? [i18n.t("no field is known"), "gray"]
          : column.by === "alias"
            ? [i18n.t("likely"), "yellow"]
            : [i18n.t("sure"), "green"];
  return (
    <Badge variant="dot" color={color} tt="none" miw="max-content">
      <Text span size="xs">
        {text}
      </Text>
    </Badge>
  );
}
