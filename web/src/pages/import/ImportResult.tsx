import { i18n } from "@lingui/core";
import { Alert, Button, Group, List, Stack, Table, Text, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import { useState } from "react";
import { api } from "../../api/client";
import { deleteJob, failedRowsUrl, type Job, runJobAction, startJob, uploadImportFile } from "../../api/imports";
import type { Entity } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { pluralOf } from "../../ui/labels";
import { AnchorLink, ButtonLink } from "../../ui/links";
import { Panel } from "../../ui/Panel";
import { JobStatus } from "./ImportHistory";
import { OmittedFiles, PlannedSettings, PlanWarnings } from "./PlanDetails";
import { ShortTable } from "./parts";
import { AmountSums, Differences, DroppedColumns, FileCounts } from "./Reconciliation";
import { RowCounts } from "./RowCounts";
import { type ImportSettings, importText, saveDraft } from "./settings";

interface Props {
  job: Job;
  entity?: Entity;
  setup: ImportSettings;
}

// ImportResult shows the reconciliation of an import and offers to undo it.
export function ImportResult({ job, entity, setup }: Props) {
  const navigate = useNavigate();
  const [confirmingUndo, setConfirmingUndo] = useState(false);
  const retry = useMutation({ mutationFn: () => runJobAction(job.id, "retry") });
  const remove = useMutation({ mutationFn: () => deleteJob(job.id), onSuccess: () => navigate({ to: "/import" }) });
  const error = retry.error ?? remove.error;
  return (
    <Stack maw={1100}>
      {job.state === "done" && <JobStatus job={job} />}
      {job.state === "stopped" && (
        <Alert color="orange" title={job.error ? i18n.t("Import stopped") : i18n.t("Canceled")}>
          {importText(job.error?.message ?? i18n.t("Changes made before it stopped are kept."))}
        </Alert>
      )}
      {job.counts.pending > 0 && (
        <Alert color="blue">
          {i18n.t(
            "{pending, plural, one {# row is} other {# rows are}} saved locally but not yet confirmed by head office. The counts may still change.",
            { pending: job.counts.pending },
          )}
        </Alert>
      )}
      {job.state === "undone" ? <UndoSummary job={job} /> : <RowCounts job={job} />}
      {error && <ErrorAlert error={importText(error.message)} />}
      <Group>
        {entity && job.state !== "undone" && (
          <ButtonLink to="/$entity" params={{ entity: entity.name }}>
            {i18n.t("View {plural}", { plural: pluralOf(entity) })}
          </ButtonLink>
        )}
        {job.state === "stopped" && (
          <Button variant="default" loading={retry.isPending} onClick={() => retry.mutate()}>
            {i18n.t("Retry")}
          </Button>
        )}
        <Button variant="default" onClick={() => setConfirmingUndo(true)}>
          {job.state === "undone" ? i18n.t("Undo again") : i18n.t("Undo import")}
        </Button>
        {job.state !== "pending" && (
          <Button variant="subtle" color="gray" loading={remove.isPending} onClick={() => remove.mutate()}>
            {i18n.t("Remove from history")}
          </Button>
        )}
      </Group>
      {confirmingUndo && (
        <ActionDialog
          title={i18n.t("Undo import")}
          label={i18n.t("Undo import")}
          color="red"
          action={() => runJobAction(job.id, "undo")}
          onClose={() => setConfirmingUndo(false)}
        >
          <Text size="sm">
            {i18n.t("This deletes the records that the import created, and restores the values that it changed.")}
          </Text>
        </ActionDialog>
      )}
      {job.state !== "undone" && (
        <>
          {job.failed_rows && <FailedRows job={job} setup={setup} />}
          {job.file?.archive && <FileCounts job={job} />}
          <AmountSums job={job} />
          <Differences job={job} />
          <DroppedColumns job={job} />
          {job.plan && <OmittedFiles plan={job.plan} />}
          {job.plan && <PlanWarnings plan={job.plan} />}
        </>
      )}
      {job.plan && job.state === "done" && <PlannedSettings plan={job.plan} />}
    </Stack>
  );
}

// FailedRows shows the first errors of an import, and offers all rows with errors for correction.
function FailedRows({ job, setup }: Props) {
  const navigate = useNavigate();
  const { name = "", archive } = job.file ?? {};
  const fileName = `${name.replace(/\.[a-z]{1,5}$/i, "")} (2).${archive ? "zip" : "csv"}`;
  const fixErrors = useMutation({
    mutationFn: async () => {
      const rows = await (await api.getResponse("/jobs/{id}/failed", { path: { id: job.id } })).blob();
      const retryJob = await uploadImportFile(rows, fileName, () => {}, new AbortController().signal);
      saveDraft(retryJob.id, job.spec?.entity ?? "", setup);
      return startJob(retryJob.id, job.spec, true);
    },
    onSuccess: (retryJob) => navigate({ to: "/import/$id", params: { id: String(retryJob.id) } }),
  });
  const failed = job.counts.failed + (job.counts.partial ?? 0);
  const { failures = [] } = job;
  const actions = (
    <>
      {!archive && (
        <Button variant="default" size="xs" loading={fixErrors.isPending} onClick={() => fixErrors.mutate()}>
          {i18n.t("Fix errors")}
        </Button>
      )}
      <Button variant="default" size="xs" component="a" href={failedRowsUrl(job.id)} download={fileName}>
        {archive ? i18n.t("Download error rows (ZIP)") : i18n.t("Download error rows (CSV)")}
      </Button>
    </>
  );
  return (
    <Panel
      title={i18n.t("{failed, plural, one {# row has errors} other {# rows have errors}}", { failed })}
      note={
        failures.length < failed &&
        i18n.t("Showing the first {n} of {count} rows.", { n: failures.length, count: failed })
      }
      actions={actions}
    >
      {fixErrors.error && <ErrorAlert error={importText(fixErrors.error.message)} />}
      <ShortTable label={i18n.t("Errors")} headings={[i18n.t("Source"), i18n.t("Reason")]}>
        {failures.map(({ file, line, error }) => (
          <Table.Tr key={`${file} ${line} ${error}`}>
            <Table.Td>
              {file && `${file} · `}
              {i18n.t("Row {line}", { line })}
            </Table.Td>
            <Table.Td>{importText(error)}</Table.Td>
          </Table.Tr>
        ))}
      </ShortTable>
    </Panel>
  );
}

function UndoSummary({ job }: { job: Job }) {
  const { deleted = 0, restored = 0, skipped = 0 } = job.undo ?? {};
  return (
    <>
      <Alert color={skipped > 0 ? "orange" : "green"} title={i18n.t("Import undone")}>
        {i18n.t(
          "{deleted, plural, one {# new record was} other {# new records were}} deleted and {restored, plural, one {# record was} other {# records were}} restored.",
          { deleted, restored },
        )}
      </Alert>
      {skipped > 0 && (
        <section>
          <Title order={2} mb="xs">
            {i18n.t("{skipped, plural, one {# record was} other {# records were}} not reverted", { skipped })}
          </Title>
          <List>
            {job.skipped?.map((skippedRecord) => (
              <List.Item key={skippedRecord.id}>
                <AnchorLink to="/$entity/$id" params={{ entity: skippedRecord.entity, id: skippedRecord.id }}>
                  {skippedRecord.title || i18n.t("Untitled")}
                </AnchorLink>
                <Text span>: {importText(skippedRecord.reason)}</Text>
              </List.Item>
            ))}
          </List>
        </section>
      )}
    </>
  );
}
