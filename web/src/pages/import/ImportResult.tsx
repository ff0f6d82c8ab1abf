import { i18n } from "@lingui/core";
import { Alert, Anchor, Button, Group, List, Stack, Text, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { Link, useNavigate } from "@tanstack/react-router";
import { fetchBlob } from "../../api/download";
import { deleteJob, failedRowsUrl, type Job, runJobAction, startJob, uploadImportFile } from "../../api/imports";
import type { Entity } from "../../api/types";
import { pluralOf } from "../../ui/labels";
import { RowCounts } from "./RowCounts";
import { type ImportSettings, importText, saveDraft } from "./settings";

interface Props {
  job: Job;
  entity?: Entity;
  setup: ImportSettings;
}

// ImportResult shows the outcome of an import and offers to undo it.
export function ImportResult({ job, entity, setup }: Props) {
  const navigate = useNavigate();
  const undo = useMutation({ mutationFn: () => runJobAction(job.id, "undo") });
  const resume = useMutation({ mutationFn: () => runJobAction(job.id, "resume") });
  const remove = useMutation({ mutationFn: () => deleteJob(job.id), onSuccess: () => navigate({ to: "/import" }) });
  const fixErrors = useMutation({
    mutationFn: async () => {
      const rows = await fetchBlob(`jobs/${job.id}/failed`);
      const retryJob = await uploadImportFile(rows, failedRowsFileName(job), () => {}, new AbortController().signal);
      saveDraft(retryJob.id, job.spec?.entity ?? "", setup);
      return startJob(retryJob.id, job.spec, true);
    },
    onSuccess: (retryJob) => navigate({ to: "/import/$id", params: { id: String(retryJob.id) } }),
  });
  const failed = job.counts.failed + (job.counts.partial ?? 0);
  const error = undo.error ?? resume.error ?? remove.error ?? fixErrors.error;
  return (
    <Stack>
      {job.state === "stopped" && (
        <Alert color="orange" title={i18n.t("Import stopped")}>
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
      {job.state === "undone" ? <UndoSummary job={job} /> : <RowCounts counts={job.counts} />}
      {error && <Alert color="red">{importText(error.message)}</Alert>}
      <Group>
        {entity && job.state !== "undone" && (
          <Button renderRoot={(props) => <Link to="/$entity" params={{ entity: entity.name }} {...props} />}>
            {i18n.t("View {plural}", { plural: pluralOf(entity) })}
          </Button>
        )}
        {job.state === "stopped" && (
          <Button variant="default" loading={resume.isPending} onClick={() => resume.mutate()}>
            {i18n.t("Resume")}
          </Button>
        )}
        {job.state !== "undone" && (
          <Button variant="default" loading={undo.isPending} onClick={() => undo.mutate()}>
            {i18n.t("Undo import")}
          </Button>
        )}
        {job.state !== "pending" && (
          <Button variant="subtle" color="gray" loading={remove.isPending} onClick={() => remove.mutate()}>
            {i18n.t("Remove from history")}
          </Button>
        )}
      </Group>
      {job.failed_rows && job.state !== "undone" && (
        <section>
          <Title order={2} mb="xs">
            {i18n.t("{failed, plural, one {# row has errors} other {# rows have errors}}", { failed })}
          </Title>
          <Group>
            <Button variant="default" loading={fixErrors.isPending} onClick={() => fixErrors.mutate()}>
              {i18n.t("Fix errors")}
            </Button>
            <Button
              variant="default"
              renderRoot={(props) => <a href={failedRowsUrl(job.id)} download={failedRowsFileName(job)} {...props} />}
            >
              {i18n.t("Download error rows (CSV)")}
            </Button>
          </Group>
        </section>
      )}
    </Stack>
  );
}

const failedRowsFileName = (job: Job) => `${(job.file?.name ?? "").replace(/\.[a-z]{1,5}$/i, "")} (2).csv`;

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
                <Anchor
                  renderRoot={(props) => (
                    <Link
                      to="/$entity/$id"
                      params={{ entity: skippedRecord.entity, id: skippedRecord.id }}
                      {...props}
                    />
                  )}
                >
                  {skippedRecord.title || i18n.t("Untitled")}
                </Anchor>
                <Text span>: {importText(skippedRecord.reason)}</Text>
              </List.Item>
            ))}
          </List>
        </section>
      )}
    </>
  );
}
