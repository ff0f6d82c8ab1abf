import { i18n } from "@lingui/core";
import { Autocomplete, Checkbox, Stack, Text, TextInput, Title } from "@mantine/core";
import { useState } from "react";
import type { CellCorrection, ImportColumn, InvalidRow } from "../../api/imports";
import type { Entity } from "../../api/types";
import { numberLocale } from "../../ui/format";
import classes from "./import.module.css";
import { importText } from "./settings";

interface Props {
  entity: Entity;
  columns: ImportColumn[];
  header: string[];
  rows: InvalidRow[];
  count: number; // total number of invalid rows
  edits: Record<string, CellEdit>; // keyed by line and column
  onEdits: (edits: Record<string, CellEdit>) => void;
}

// A CellEdit is a user's correction of a cell. The property "was" holds the original value from the file.
export interface CellEdit extends CellCorrection {
  was: string;
  all: boolean; // apply to every row with the same value
}

// InvalidRows shows invalid cells and lets the user fix them inline.
export function InvalidRows({ entity, columns, header, rows, count, edits, onEdits }: Props) {
  const saveCellEdit = (next: CellEdit) => {
    const updated = { ...edits, [`${next.line} ${next.column}`]: next };
    if (next.cell === next.was) delete updated[`${next.line} ${next.column}`];
    onEdits(updated);
  };
  const [expandedLines, setExpandedLines] = useState<number[]>([]); // line numbers of the rows that show all their cells
  const occurrences = new Map<string, number>();
  for (const row of rows) {
    for (const c of row.columns) {
      const key = `${c}\n${row.cells[header.indexOf(c)] ?? ""}`;
      occurrences.set(key, (occurrences.get(key) ?? 0) + 1);
    }
  }
  return (
    <section>
      <Title order={2}>{i18n.t("Errors")}</Title>
      <Text size="sm" mb="xs">
        {i18n.t("Fix the values here. Your original file is not changed.")}{" "}
        {count > rows.length &&
          i18n.t("Showing the first {n} of {count} rows.", {
            n: rows.length,
            count: count.toLocaleString(numberLocale()),
          })}
      </Text>
      {rows.map((row) => {
        const visibleColumns = row.columns.length === 0 || expandedLines.includes(row.line) ? header : row.columns;
        const otherCells = row.cells.filter((c, i) => c && !visibleColumns.includes(header[i] ?? "")).slice(0, 3);
        return (
          <Stack key={row.line} gap={6} className={classes.invalidRow}>
            <Text size="sm">
              <b>{i18n.t("Row {line}", { line: row.line })}</b> {otherCells.join(" · ")}
            </Text>
            <div className={classes.cells}>
              {visibleColumns.map((column) => {
                const was = row.cells[header.indexOf(column)] ?? "";
                const currentEdit =
                  edits[`${row.line} ${column}`] ??
                  Object.values(edits).find((e) => e.all && e.column === column && e.was === was);
                const matchCount =
                  was !== "" && !/[:=]/.test(column + was) ? (occurrences.get(`${column}\n${was}`) ?? 0) : 0;
                const field = mappedFieldOf(entity, columns, column);
                const inputProps = {
                  label: column,
                  value: currentEdit?.cell ?? was,
                  size: "sm",
                  error: row.columns.includes(column) && !currentEdit,
                };
                const setCell = (cell: string) =>
                  saveCellEdit({ line: row.line, column, cell, was, all: currentEdit?.all ?? matchCount > 1 });
                return (
                  <div key={column}>
                    {field?.options?.length ? (
                      <Autocomplete
                        {...inputProps}
                        data={field.options.map((o) => o.label ?? o.value)}
                        onChange={setCell}
                      />
                    ) : (
                      <TextInput {...inputProps} onChange={(e) => setCell(e.currentTarget.value)} />
                    )}
                    {currentEdit?.line === row.line && matchCount > 1 && (
                      <Checkbox
                        size="xs"
                        mt={4}
                        label={i18n.t("Apply to all rows with “{was}”", { was })}
                        checked={currentEdit.all}
                        onChange={(e) => saveCellEdit({ ...currentEdit, all: e.currentTarget.checked })}
                      />
                    )}
                  </div>
                );
              })}
            </div>
            <Text size="sm">
              {row.code === "required" && row.columns.length > 0
                ? i18n.t("This field is required.")
                : importText(row.message)}{" "}
              {visibleColumns.length < header.length && (
                <button
                  type="button"
                  className={classes.more}
                  onClick={() => setExpandedLines([...expandedLines, row.line])}
                >
                  {i18n.t("Show entire row")}
                </button>
              )}
            </Text>
          </Stack>
        );
      })}
    </section>
  );
}

const mappedFieldOf = (entity: Entity, columns: ImportColumn[], header: string) => {
  const path = columns.find((c) => c.header === header)?.paths?.[0];
  return entity.fields.find((f) => f.name === path);
};
