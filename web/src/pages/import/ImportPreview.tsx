import { i18n } from "@lingui/core";
import { Badge, Table } from "@mantine/core";
import type { PreviewRow } from "../../api/imports";
import type { Entity, Schema } from "../../api/types";
import { textOf } from "../../ui/Value";
import classes from "./import.module.css";
import { importText } from "./settings";

// ImportPreview shows rows of the file as the records they would become, with their owners and new linked records.
export function ImportPreview({ schema, entity, rows }: { schema: Schema; entity: Entity; rows: PreviewRow[] }) {
  const valuesOf = (row: PreviewRow): Record<string, unknown> => ({
    ...row.fields,
    ...(row.owner && { owner: row.owner }),
  });
  const populatedFields = new Set(rows.flatMap((r) => Object.keys(valuesOf(r))));
  const links = rows.flatMap((r) => r.creates ?? []);
  const createsLinks = links.length > 0;
  const newRecords = (row: PreviewRow) =>
    (row.creates ?? [])
      .filter((link) => link === links.find((l) => l.entity === link.entity && l.title === link.title)) // created once
      .map(({ entity: name, title, owner, details }) => {
        const record = `${schema.entities.find((e) => e.name === name)?.label ?? name}: ${[title, ...(details ?? [])].join(" · ")}`;
        return owner?.title ? i18n.t("{record} (owner: {owner})", { record, owner: owner.title }) : record;
      })
      .join(", ");
  const fields = entity.fields.filter((f) => populatedFields.has(f.name));
  return (
    <Table.ScrollContainer minWidth={300} mah={420} scrollAreaProps={{ viewportProps: { tabIndex: 0 } }}>
      <Table className={classes.preview} aria-label={i18n.t("Preview of the first rows")}>
        <Table.Thead>
          <Table.Tr>
            <Table.Th>{i18n.t("Row")}</Table.Th>
            <Table.Th>{i18n.t("Result")}</Table.Th>
            {fields.map((f) => (
              <Table.Th key={f.name}>{f.label}</Table.Th>
            ))}
            {createsLinks && <Table.Th>{i18n.t("New related records")}</Table.Th>}
          </Table.Tr>
        </Table.Thead>
        <Table.Tbody>
          {rows.map((row) => (
            <Table.Tr key={row.line}>
              <Table.Td>{row.line}</Table.Td>
              <Table.Td>
                <OutcomeBadge outcome={row.outcome} />
              </Table.Td>
              {row.outcome === "failed" ? (
                <Table.Td colSpan={fields.length} className={classes.message}>
                  {importText(row.message ?? "")}
                </Table.Td>
              ) : (
                fields.map((f) => (
                  <Table.Td key={f.name} data-changed={row.changed?.includes(f.name) || undefined}>
                    {textOf(f, valuesOf(row)[f.name])}
                  </Table.Td>
                ))
              )}
              {createsLinks && <Table.Td maw="none">{newRecords(row)}</Table.Td>}
            </Table.Tr>
          ))}
        </Table.Tbody>
      </Table>
    </Table.ScrollContainer>
  );
}

function OutcomeBadge({ outcome }: { outcome: PreviewRow["outcome"] }) {
  const [text, color] = {
    created: [i18n.t("New"), "green"],
    updated: [i18n.t("Updated"), "blue"],
    unchanged: [i18n.t("Unchanged"), "gray"],
    failed: [i18n.t("Failed"), "red"],
    skipped: [i18n.t("Skipped"), "gray"],
  }[outcome] as [string, string];
  return (
    <Badge variant="dot" color={color} tt="none" miw="max-content">
      {text}
    </Badge>
  );
}
