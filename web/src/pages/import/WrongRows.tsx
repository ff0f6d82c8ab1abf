import { i18n } from "@lingui/core";
import { Autocomplete, Checkbox, Stack, Text, TextInput, Title } from "@mantine/core";
import { useState } from "react";
import type { Column, Fix, Wrong } from "../../api/imports";
import type { Entity } from "../../api/types";
import classes from "./import.module.css";
import { plain } from "./setup";

interface Props {
  entity: Entity;
  columns: Column[];
  header: string[];
  rows: Wrong[];
  count: number; // of all
  edits: Record<string, Edit>; // by line and column
  onEdits: (edits: Record<string, Edit>) => void;
}

// An Edit is a cell as somebody has corrected it.
export interface Edit extends Fix {
  was: string;
  all: boolean; // in every row that has the same
}

// WrongRows shows the cells that are wrong, to be corrected where they stand.
export function WrongRows({ entity, columns, header, rows, count, edits, onEdits }: Props) {
  const edit = (next: Edit) => {
    const all = { ...edits, [`${next.line} ${next.column}`]: next };
    if (next.cell === next.was) delete all[`${next.line} ${next.column}`];
    onEdits(all);
  };
  const [every, setEvery] = useState<number[]>([]); // lines of which all cells are shown
  const often = new Map<string, number>();
  for (const row of rows) {
    for (const c of row.columns) {
      const key = `${c}\n${row.cells[header.indexOf(c)] ?? ""}`;
      often.set(key, (often.get(key) ?? 0) + 1);
    }
  }
  return (
    <section>
      <Title order={2}>{i18n.t("Cells that are wrong")}</Title>
      <Text size="sm" mb="xs">
        {i18n.t("Correct them here. The file itself stays as it is.")}{" "}
        {count > rows.length &&
          i18n.t("These are the first {n} of {count} rows.", {
            n: rows.length,
            count: count.toLocaleString(i18n.locale),
          })}
      </Text>
      {rows.map((row) => {
        const shown = row.columns.length === 0 || every.includes(row.line) ? header : row.columns;
        const context = row.cells.filter((c, i) => c && !shown.includes(header[i] ?? "")).slice(0, 3);
        return (
          <Stack key={row.line} gap={6} className={classes.wrong}>
            <Text size="sm">
              <b>{i18n.t("Line {line}", { line: row.line })}</b> {context.join(" · ")}
            </Text>
            <div className={classes.cells}>
              {shown.map((column) => {
                const was = row.cells[header.indexOf(column)] ?? "";
                const present =
                  edits[`${row.line} ${column}`] ??
                  Object.values(edits).find((e) => e.all && e.column === column && e.was === was);
                const same = was !== "" && !/[:=]/.test(column + was) ? (often.get(`${column}\n${was}`) ?? 0) : 0;
                const field = fieldOf(entity, columns, column);
                const common = {
                  label: column,
                  value: present?.cell ?? was,
                  size: "sm",
                  error: row.columns.includes(column) && !present,
                };
                const put = (cell: string) =>
                  edit({ line: row.line, column, cell, was, all: present?.all ?? same > 1 });
                return (
                  <div key={column}>
                    {field?.options?.length ? (
                      <Autocomplete {...common} data={field.options.map((o) => o.label ?? o.value)} onChange={put} />
                    ) : (
                      <TextInput {...common} onChange={(e) => put(e.currentTarget.value)} />
                    )}
                    {present?.line === row.line && same > 1 && (
                      <Checkbox
                        size="xs"
                        mt={4}
                        label={i18n.t("In every row with “{was}”", { was })}
                        checked={present.all}
                        onChange={(e) => edit({ ...present, all: e.currentTarget.checked })}
                      />
                    )}
                  </div>
                );
              })}
            </div>
            <Text size="sm">
              {row.code === "required" && row.columns.length > 0
                ? i18n.t("This must be filled in.")
                : plain(row.message)}{" "}
              {shown.length < header.length && (
                <button type="button" className={classes.more} onClick={() => setEvery([...every, row.line])}>
                  {i18n.t("Show the whole row")}
                </button>
              )}
            </Text>
          </Stack>
        );
      })}
    </section>
  );
}

const fieldOf = (entity: Entity, columns: Column[], header: string) => {
  const path = columns.find((c) => c.header === header)?.paths?.[0];
  return entity.fields.find((f) => f.name === path);
};
