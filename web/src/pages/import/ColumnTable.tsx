import { i18n } from "@lingui/core";
import { Badge, Select, Table, Text } from "@mantine/core";
import type { ImportColumn, PreviewRow } from "../../api/imports";
import type { Entity, Schema } from "../../api/types";
import classes from "./import.module.css";
import { type ImportSettings, joinedColumns, linkedPathLabel, mappedPathOf, mappingTargetsOf } from "./settings";

interface Props {
  schema: Schema;
  entity: Entity;
  setup: ImportSettings;
  columns: ImportColumn[];
  rows: PreviewRow[];
  duplicates: string[];
  onChange: (setup: ImportSettings) => void;
}

// ColumnTable shows the field that each column maps to, with sample values.
export function ColumnTable({ schema, entity, setup, columns, rows, duplicates, onChange }: Props) {
  const targets = mappingTargetsOf(schema, entity).map(({ value, label }) => ({ value, label }));
  const fieldOptions = (path: string) => [
    { value: "", label: i18n.t("Do not import") },
    ...targets,
    ...(path && !targets.some((t) => t.value === path)
      ? [{ value: path, label: linkedPathLabel(schema, entity, path) }]
      : []),
  ];
  const sampleValues = (i: number, first = "") =>
    [...new Set([first, ...rows.map((r) => r.cells[i]?.trim() ?? "")].filter(Boolean))].slice(0, 3).join(" · ");
  const joins = joinedColumns(entity, setup, columns);
  const errorCount = (header: string) => rows.filter((r) => r.columns?.includes(header)).length;
  return (
    <Table.ScrollContainer minWidth={560} scrollAreaProps={{ viewportProps: { tabIndex: 0 } }}>
      <Table aria-label={i18n.t("Column mapping")}>
        <Table.Thead>
          <Table.Tr>
            <Table.Th>{i18n.t("Column")}</Table.Th>
            <Table.Th w={240}>{i18n.t("Field")}</Table.Th>
            <Table.Th>{i18n.t("Sample values")}</Table.Th>
            <Table.Th>{i18n.t("Mapping status")}</Table.Th>
          </Table.Tr>
        </Table.Thead>
        <Table.Tbody>
          {columns.map((column, i) => {
            const path = mappedPathOf(setup, column);
            const joined = joins.get(path)?.join(" + ");
            return (
              <Table.Tr key={column.header}>
                <Table.Th scope="row">{column.header.replace(/\?$/, "")}</Table.Th>
                <Table.Td>
                  <Select
                    size="xs"
                    aria-label={i18n.t("Field for {column}", { column: column.header })}
                    data={fieldOptions(path)}
                    value={path}
                    searchable
                    allowDeselect={false}
                    description={joined && i18n.t("Joined: {columns}", { columns: joined })}
                    inputWrapperOrder={["input", "description", "error"]}
                    error={
                      duplicates.includes(column.header) ? i18n.t("Another column is mapped to this field.") : undefined
                    }
                    onChange={(to) => onChange({ ...setup, columns: { ...setup.columns, [column.header]: to ?? "" } })}
                  />
                </Table.Td>
                <Table.Td>
                  <div className={classes.sample}>{sampleValues(i, column.sample)}</div>
                </Table.Td>
                <Table.Td>
                  <MappingStatus
                    column={column}
                    mappedManually={column.header in setup.columns}
                    path={path}
                    errorCount={errorCount(column.header)}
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

function MappingStatus({
  column,
  mappedManually,
  path,
  errorCount,
}: {
  column: ImportColumn;
  mappedManually: boolean;
  path: string;
  errorCount: number;
}) {
  const [text, color] =
    errorCount > 0
      ? [i18n.t("{n, plural, one {# invalid value} other {# invalid values}}", { n: errorCount }), "orange"]
      : mappedManually
        ? [i18n.t("Mapped manually"), "blue"]
        : path === ""
          ? [i18n.t("Not mapped"), "gray"]
          : column.matched_by === "alias"
            ? [i18n.t("Likely match"), "yellow"]
            : [i18n.t("Matched"), "green"];
  return (
    <Badge variant="dot" color={color} tt="none" miw="max-content">
      <Text span size="xs">
        {text}
      </Text>
    </Badge>
  );
}
