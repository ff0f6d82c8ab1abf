import { i18n } from "@lingui/core";
import { Button, Stack, Table, Text, TextInput } from "@mantine/core";
import { useState } from "react";
import { applyDesign } from "../../api/design";
import { useSchema } from "../../api/hooks";
import type { Entity, Field } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { HeadOfficeNotice, useIsMaster } from "../../ui/HeadOffice";
import { AnchorLink } from "../../ui/links";
import { PageHeader } from "../../ui/Panel";

const formatOf = (field: Field) => field.number_format ?? `${field.series}-{000000}`;

function exampleOf(format: string, start: string): string {
  const today = new Date();
  return format
    .replaceAll("{YYYY}", String(today.getFullYear()))
    .replaceAll("{YY}", String(today.getFullYear()).slice(2))
    .replaceAll("{MM}", String(today.getMonth() + 1).padStart(2, "0"))
    .replace(/\{(0+)\}/, (_, zeros: string) => start.padStart(zeros.length, "0"));
}

// SequencesPage lists the number sequences and edits their formats.
export function SequencesPage() {
  const schema = useSchema();
  const isMaster = useIsMaster();
  const [edited, setEdited] = useState<{ entity: Entity; field: Field }>();
  const numberedFields = (schema.data?.entities ?? [])
    .filter((entity) => !entity.retired)
    .flatMap((entity) => entity.fields.filter((f) => f.series && !f.retired).map((field) => ({ entity, field })));
  return (
    <Stack maw={800}>
      <PageHeader title={i18n.t("Number sequences")} />
      <Text>
        {i18n.t(
          "Each site numbers its records without gaps, even offline, for example {example}. To start a new sequence, add a text field with an auto-number prefix.",
          { example: "ORD-LISBON-000001" },
        )}
      </Text>
      <HeadOfficeNotice reason="" />
      {edited && <FormatDialog {...edited} onClose={() => setEdited(undefined)} />}
      <ErrorAlert error={schema.error} />
      <Table aria-label={i18n.t("Number sequences")}>
        <Table.Thead>
          <Table.Tr>
            <Table.Th>{i18n.t("Object")}</Table.Th>
            <Table.Th>{i18n.t("Field")}</Table.Th>
            <Table.Th>{i18n.t("Number format")}</Table.Th>
            <Table.Th colSpan={2}>{i18n.t("Starting number")}</Table.Th>
          </Table.Tr>
        </Table.Thead>
        <Table.Tbody>
          {numberedFields.map(({ entity, field }) => (
            <Table.Tr key={field.series}>
              <Table.Th scope="row">
                <AnchorLink to="/admin/entities/$entity" params={{ entity: entity.name }} inherit>
                  {entity.label}
                </AnchorLink>
              </Table.Th>
              <Table.Td>{field.label}</Table.Td>
              <Table.Td>{formatOf(field)}</Table.Td>
              <Table.Td>{field.number_start ?? 1}</Table.Td>
              <Table.Td ta="end">
                <Button
                  size="compact-sm"
                  variant="subtle"
                  disabled={!isMaster}
                  aria-label={`${i18n.t("Edit")}: ${entity.label}`}
                  onClick={() => setEdited({ entity, field })}
                >
                  {i18n.t("Edit")}
                </Button>
              </Table.Td>
            </Table.Tr>
          ))}
        </Table.Tbody>
      </Table>
    </Stack>
  );
}

function FormatDialog({ entity, field, onClose }: { entity: Entity; field: Field; onClose: () => void }) {
  const [format, setFormat] = useState(formatOf(field));
  const [start, setStart] = useState(String(field.number_start ?? 1));
  const save = () =>
    applyDesign({
      name: entity.name,
      fields: [{ name: field.name, number_format: format.trim(), number_start: Number(start) }],
    });
  return (
    <ActionDialog title={entity.plural} label={i18n.t("Save")} action={save} onClose={onClose}>
      <TextInput
        label={i18n.t("Number format")}
        description={i18n.t("{counter} is the counter, {year} the year, and {month} the month.", {
          counter: "{0000}",
          year: "{YYYY}",
          month: "{MM}",
        })}
        required
        data-autofocus
        value={format}
        onChange={(e) => setFormat(e.currentTarget.value.toUpperCase())}
      />
      <TextInput
        label={i18n.t("Starting number")}
        description={i18n.t("A counter that is already higher continues from where it is.")}
        type="number"
        min={1}
        required
        value={start}
        onChange={(e) => setStart(e.currentTarget.value)}
      />
      <Text size="sm" role="status">
        {i18n.t("Example: {example}. A branch adds its name before the counter.", {
          example: exampleOf(format, start),
        })}
      </Text>
    </ActionDialog>
  );
}
