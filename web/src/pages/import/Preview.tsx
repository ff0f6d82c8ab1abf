import { i18n } from "@lingui/core";
import { Badge, Table } from "@mantine/core";
import type { Row } from "../../api/imports";
import type { Entity } from "../../api/types";
import { textOf } from "../../ui/Value";
import classes from "./import.module.css";
import { plain } from "./setup";

// Preview shows rows of the file as the records that they would become.
export function Preview({ entity, rows }: { entity: Entity; rows: Row[] }) {
  const filled = new Set(rows.flatMap((r) => Object.keys(r.fields ?? {})));
  const fields = entity.fields.filter((f) => filled.has(f.name));
  return (
    <Table.ScrollContainer minWidth={300} mah={420} scrollAreaProps={{ viewportProps: { tabIndex: 0 } }}>
      <Table className={classes.preview} aria-label={i18n.t("The first rows, as they would be")}>
        <Table.Thead>
          <Table.Tr>
            <Table.Th>{i18n.t("Line")}</Table.Th>
            <Table.Th>{i18n.t("Would be")}</Table.Th>
            {fields.map((f) => (
              <Table.Th key={f.name}>{f.label}</Table.Th>
            ))}
          </Table.Tr>
        </Table.Thead>
        <Table.Tbody>
          {rows.map((row) => (
            <Table.Tr key={row.line}>
              <Table.Td>{row.line}</Table.Td>
              <Table.Td>
                <Fate fate={row.fate} />
              </Table.Td>
              {row.fate === "failed" ? (
                <Table.Td colSpan={fields.length} title={plain(row.message ?? "")}>
                  {plain(row.message ?? "")}
                </Table.Td>
              ) : (
                fields.map((f) => (
                  <Table.Td key={f.name} data-changed={row.changed?.includes(f.name) || undefined}>
                    {textOf(f, row.fields?.[f.name])}
                  </Table.Td>
                ))
              )}
            </Table.Tr>
          ))}
        </Table.Tbody>
      </Table>
    </Table.ScrollContainer>
  );
}

function Fate({ fate }: { fate: Row["fate"] }) {
  const [text, color] = {
    created: [i18n.t("new"), "green"],
    updated: [i18n.t("changed"), "blue"],
    unchanged: [i18n.t("as it is"), "gray"],
    failed: [i18n.t("wrong"), "red"],
    skipped: [i18n.t("left out"), "gray"],
  }[fate] as [string, string];
  return (
    <Badge variant="dot" color={color} tt="none" miw="max-content">
      {text}
    </Badge>
  );
}
