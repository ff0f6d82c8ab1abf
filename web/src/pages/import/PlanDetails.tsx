import { i18n } from "@lingui/core";
import { Alert, Anchor, Stack, Table, Text } from "@mantine/core";
import { useState } from "react";
import type { ImportColumn, ImportPlan } from "../../api/imports";
import type { Api, Kind } from "../../api/types";
import { FormDialog } from "../../ui/form/FormDialog";
import { Panel } from "../../ui/Panel";
import { kindLabel } from "../design/labels";
import { rowsText, stageResultLabels } from "./labels";
import { Disclosure, formatCount, groupBy, NameList, ShortTable, useSchemaLabels } from "./parts";
import { importText, rootFieldOf } from "./settings";

type Setting = Api["PlannedSetting"];

const sentence = (message: string) => importText(message).replace(/^./, (letter) => letter.toUpperCase());

// PlanWarnings shows the warnings of a plan, and the settings that the user cannot create.
export function PlanWarnings({ plan }: { plan: ImportPlan }) {
  const warnings = [...new Set(plan.warnings)];
  const refused = plan.settings?.filter((s) => s.refusal) ?? [];
  return (
    <>
      {warnings.length > 0 && (
        <Alert color="orange">
          <Disclosure title={i18n.t("Warnings")} count={warnings.length} defaultOpen={warnings.length <= 10}>
            {warnings.map((warning) => (
              <div key={warning}>{importText(warning)}</div>
            ))}
          </Disclosure>
        </Alert>
      )}
      {refused.length > 0 && (
        <Panel title={i18n.t("Cannot be created")}>
          {groupBy(refused, (s) => s.refusal ?? "").map(([refusal, settings]) => (
            <div key={refusal}>
              <Alert color="orange" p="xs" mt="xs">
                {sentence(refusal)}
              </Alert>
              <SettingGroups settings={settings} />
            </div>
          ))}
        </Panel>
      )}
    </>
  );
}

// PlannedFiles lists the files in the order of import, with what becomes of their columns.
export function PlannedFiles({ plan }: { plan: ImportPlan }) {
  const { entityLabel } = useSchemaLabels();
  const files = plan.files.filter((file) => file.entity);
  const title = i18n.t("Files to import, in order");
  return (
    <Panel title={title} note={rowsText(files.reduce((sum, file) => sum + file.rows, 0))}>
      <ShortTable
        label={title}
        headings={[i18n.t("File"), i18n.t("Object"), i18n.t("Columns")]}
        numberHeadings={[i18n.t("Rows")]}
      >
        {files.map((file, i) => (
          // biome-ignore lint/suspicious/noArrayIndexKey: a file can be listed more than once
          <Table.Tr key={i}>
            <Table.Td>{file.name}</Table.Td>
            <Table.Td>{entityLabel(file.entity)}</Table.Td>
            <Table.Td>
              <FileColumns file={file} />
            </Table.Td>
            <Table.Td ta="end">{formatCount(file.rows)}</Table.Td>
          </Table.Tr>
        ))}
      </ShortTable>
    </Panel>
  );
}

const isKept = (column: ImportColumn) => column.paths?.some(Boolean);

function FileColumns({ file: { name, entity, columns = [] } }: { file: Api["PlannedFile"] }) {
  const { fieldLabel } = useSchemaLabels();
  const [open, setOpen] = useState(false);
  if (columns.length === 0) return null;
  const kept = columns.filter(isKept);
  const dropped = columns.filter((column) => !isKept(column));
  const targetOf = (column: ImportColumn) =>
    [...new Set(column.paths?.filter(Boolean).map((path) => fieldLabel(entity, rootFieldOf(path))))].join(", ");
  return (
    <>
      <Anchor component="button" inherit ta="start" onClick={() => setOpen(true)}>
        {i18n.t("{kept} of {total} kept", { kept: kept.length, total: columns.length })}
      </Anchor>
      {open && (
        <FormDialog title={name} width={1100} onClose={() => setOpen(false)}>
          <Stack gap="xs" fz="sm">
            <Disclosure title={i18n.t("Columns not kept")} count={dropped.length} defaultOpen>
              <NameList items={dropped.map((column) => ({ name: column.header }))} />
            </Disclosure>
            <Disclosure title={i18n.t("Columns kept")} count={kept.length} defaultOpen>
              <NameList items={kept.map((column) => ({ name: column.header, note: targetOf(column) }))} />
            </Disclosure>
          </Stack>
        </FormDialog>
      )}
    </>
  );
}

// PlannedSettings lists what the import creates before its first row.
export function PlannedSettings({ plan }: { plan: ImportPlan }) {
  const settings = plan.settings?.filter((s) => !s.refusal) ?? [];
  if (settings.length === 0) return null;
  return (
    <Panel title={i18n.t("New users and settings")}>
      {!plan.archive_id && (
        <Text size="sm">
          {i18n.t("New users are not invited. Undoing the import does not remove users or settings.")}
        </Text>
      )}
      <SettingGroups settings={settings} />
    </Panel>
  );
}

function SettingGroups({ settings }: { settings: Setting[] }) {
  const { entityLabel, fieldLabel } = useSchemaLabels();
  const titleOf = ({ kind, parent = "" }: Setting) => {
    const [entity, field] = parent.split(".");
    return {
      user: [i18n.t("Users")],
      pipeline: [i18n.t("Pipelines")],
      stage: [i18n.t("Stages"), parent],
      option: [i18n.t("Options"), entityLabel(entity), fieldLabel(entity, field)],
      field: [i18n.t("Fields"), entityLabel(entity)],
      entity: [i18n.t("Objects")],
    }[kind].join(" · ");
  };
  return groupBy(settings, titleOf).map(([title, group]) => (
    <Disclosure key={title} title={title} count={group.length}>
      <NameList items={group.map((s) => ({ name: s.name, note: detailLabel(s) ?? s.detail }))} />
    </Disclosure>
  ));
}

function detailLabel({ kind, detail = "" }: Setting): string | undefined {
  if (kind === "stage") return stageResultLabels()[detail];
  if (kind === "field") return kindLabel(detail as Kind);
}

// OmittedFiles lists the files that are not imported, by reason.
export function OmittedFiles({ plan }: { plan: ImportPlan }) {
  const files = plan.files.filter((file) => !file.entity);
  if (files.length === 0) return null;
  return (
    <Panel title={i18n.t("Files not imported")}>
      {groupBy(files, (file) => file.reason ?? "").map(([reason, group]) => (
        <Disclosure key={reason} title={sentence(reason)} count={group.length} defaultOpen={group.length <= 12}>
          <NameList items={group.map((file) => ({ name: file.name, note: file.rows ? rowsText(file.rows) : "" }))} />
        </Disclosure>
      ))}
    </Panel>
  );
}
