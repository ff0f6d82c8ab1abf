import { i18n } from "@lingui/core";
import { Alert, Button, Group, Progress, Stack, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { type Job, rowsRead, runJobAction, totalRows } from "../../api/imports";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { numberLocale } from "../../ui/format";
import { FileCounts } from "./Reconciliation";
import { importText } from "./settings";

// JobProgress shows the progress of a running job.
export function JobProgress({ job }: { job: Job }) {
  const cancel = useMutation({ mutationFn: () => runJobAction(job.id, "cancel") });
  const undoing = job.state === "undoing";
  const done = undoing
    ? (job.undo?.deleted ?? 0) + (job.undo?.restored ?? 0) + (job.undo?.skipped ?? 0)
    : totalRows(job.counts);
  const total = undoing ? job.counts.created + job.counts.updated + (job.counts.created_links ?? 0) : rowsRead(job);
  const percent = total > 0 ? Math.min(100, Math.floor((done / total) * 100)) : 0;
  const currentFile = !undoing && job.reconciliation?.find((step) => totalRows(step.counts) < step.read)?.file;
  const label = undoing ? i18n.t("Undoing import") : job.dry_run ? i18n.t("Validating rows") : i18n.t("Importing rows");
  return (
    <Stack gap="xs" maw={1100}>
      <Text fw={600} role="status">
        {job.state === "waiting" && !job.error
          ? i18n.t("Waiting for another import to finish.")
          : `${label}: ${percent} %`}
      </Text>
      <Progress value={percent} size="lg" aria-label={label} />
      <Group justify="space-between">
        <Text size="sm">
          {i18n.t("{done} of {total}", {
            done: done.toLocaleString(numberLocale()),
            total: total.toLocaleString(numberLocale()),
          })}
          {job.file?.archive && currentFile && ` · ${currentFile}`}
        </Text>
        <Button variant="default" size="xs" loading={cancel.isPending} onClick={() => cancel.mutate()}>
          {i18n.t("Cancel")}
        </Button>
      </Group>
      {!job.dry_run && (
        <Text size="sm">{i18n.t("You can leave this page. The import continues in the background.")}</Text>
      )}
      {job.error && <Alert color="yellow">{importText(job.error.message)}</Alert>}
      <ErrorAlert error={cancel.error} />
      {job.file?.archive && !undoing && <FileCounts job={job} />}
    </Stack>
  );
}
