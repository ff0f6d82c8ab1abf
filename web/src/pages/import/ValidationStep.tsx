import { i18n } from "@lingui/core";
import { Alert, Button, Group, Stack, Text, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { type Job, runJobAction, startJob, useInvalidRows } from "../../api/imports";
import type { Entity, Schema } from "../../api/types";
import { useDraft } from "../../ui/draft";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { type CellEdit, InvalidRows } from "./InvalidRows";
import { RowCounts } from "./RowCounts";
import { type ImportSettings, importText, savePreset, toImportSpec } from "./settings";

interface Props {
  job: Job;
  schema: Schema;
  entity: Entity;
  setup: ImportSettings;
  onChange: (entity: string, setup: ImportSettings) => void;
  onBack: () => void;
}

// ValidationStep shows the result of the dry run and lets the user fix invalid cells before importing.
export function ValidationStep({ job, entity, setup, onChange, onBack }: Props) {
  const invalidRows = useInvalidRows(job);
  const draft = useDraft(`import/${job.id}`);
  const edits: Record<string, CellEdit> = JSON.parse(String(draft.typed.cells ?? "{}"));
  const cells = Object.values(edits);
  const fixes = cells.filter((e) => !e.all).map(({ line, column, cell }) => ({ line, column, cell }));
  const replacements = cells.filter((e) => e.all).map((e) => ({ header: e.column, cell: e.was, value: e.cell }));
  const profile = job.profile ?? { rows: 0, columns: [], sha256: "" };
  const revalidate = useMutation({
    mutationFn: () => {
      const next = { ...setup, values: [...setup.values, ...replacements] };
      onChange(entity.name, next);
      return startJob(job.id, toImportSpec(entity, next, profile), true, fixes);
    },
    onSuccess: () => draft.drop(),
  });
  const runImport = useMutation({
    mutationFn: () => startJob(job.id, job.spec, false),
    onSuccess: () => savePreset(job.id, entity.name, profile.columns, setup),
  });
  const retry = useMutation({ mutationFn: () => runJobAction(job.id, "retry") });
  const counts = job.counts;
  const importCount = counts.created + counts.updated;
  const edited = cells.length > 0;
  const error = revalidate.error ?? runImport.error ?? retry.error;
  if (job.state === "stopped") {
    return (
      <Stack align="flex-start">
        <Alert color="orange" title={i18n.t("Validation stopped")}>
          {importText(job.error?.message ?? "")}
        </Alert>
        <Button loading={retry.isPending} onClick={() => retry.mutate()}>
          {i18n.t("Retry")}
        </Button>
      </Stack>
    );
  }
  return (
    <Stack>
      <Title order={2}>{i18n.t("Import preview")}</Title>
      <RowCounts job={job} />
      {job.profile?.warnings?.map((warning) => (
        <Alert key={warning} color="orange">
          {importText(warning)}
        </Alert>
      ))}
      {invalidRows.data && invalidRows.data.items.length > 0 && job.failed_rows && (
        <InvalidRows
          entity={entity}
          columns={profile.columns}
          header={invalidRows.data.header}
          rows={invalidRows.data.items}
          count={counts.failed + (counts.partial ?? 0)}
          edits={edits}
          onEdits={(to) => draft.put({ etag: "", typed: { cells: JSON.stringify(to) }, before: {} })}
        />
      )}
      {error && <ErrorAlert error={importText(error.message)} />}
      <Group>
        {edited ? (
          <Button loading={revalidate.isPending} onClick={() => revalidate.mutate()}>
            {i18n.t("Validate again")}
          </Button>
        ) : (
          <Button disabled={importCount === 0} loading={runImport.isPending} onClick={() => runImport.mutate()}>
            {i18n.t("{useful, plural, one {Import # record} other {Import # records}}", { useful: importCount })}
          </Button>
        )}
        <Button variant="default" onClick={onBack}>
          {i18n.t("Back to mapping")}
        </Button>
        {counts.failed > 0 && !edited && (
          <Text size="sm">
            {i18n.t("Rows with errors will not be imported. You can also fix them after the import.")}
          </Text>
        )}
        {importCount === 0 && counts.failed === 0 && (
          <Text size="sm">{i18n.t("All records are already up to date.")}</Text>
        )}
      </Group>
    </Stack>
  );
}
