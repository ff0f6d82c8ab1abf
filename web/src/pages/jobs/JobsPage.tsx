import { i18n } from "@lingui/core";
import { Button, Stack, Text } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { useQuery } from "@tanstack/react-query";
import { api } from "../../api/client";
import { useEntity } from "../../api/hooks";
import { isActive, type Job, rowsRead, runJobAction, totalRows } from "../../api/imports";
import { polled, refreshPolled, useQueueStatus } from "../../api/queue";
import { useUserName } from "../../api/records";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { numberFormat } from "../../ui/format";
import { AnchorLink } from "../../ui/links";
import { EmptyState, PageHeader, Panel, RowsSkeleton } from "../../ui/Panel";
import { Rows } from "../../ui/Rows";
import { JobStatus } from "../import/ImportHistory";
import { JobLog, progressText } from "./JobLog";
import { RequestButton } from "./Log";
import { formatTime, LogEntry } from "./LogEntry";
import { MasterOnly } from "./MasterOnly";

// JobsPage shows the masters' job queue, and this node's imports and mass updates.
export const JobsPage = () => (
  <Stack maw={960}>
    <PageHeader title={i18n.t("Jobs")} />
    <MasterOnly>
      <Queue />
    </MasterOnly>
    <LocalJobs />
  </Stack>
);

const maxJobsCounted = 1000; // api.MaxJobsCounted
const countText = (n: number) => numberFormat().format(n) + (n < maxJobsCounted ? "" : "+");

function Queue() {
  const status = useQueueStatus().data;
  const [isPausing, pauseDialog] = useDisclosure();
  return (
    <Panel
      title={i18n.t("Job queue")}
      note={
        status &&
        i18n.t("Queued: {waiting} · Failed: {failed}", {
          waiting: countText(status.waiting),
          failed: countText(status.failed),
        })
      }
      actions={
        status &&
        !status.paused && (
          <Button size="xs" variant="default" onClick={pauseDialog.open}>
            {i18n.t("Pause queue")}
          </Button>
        )
      }
    >
      <JobLog emptyHint={i18n.t("Webhook deliveries, workflow runs, and scheduled work appear here.")} />
      {isPausing && (
        <ActionDialog
          title={i18n.t("Pause queue")}
          label={i18n.t("Pause queue")}
          action={() => api.post("/job-queue/pause").then(refreshPolled)}
          onClose={pauseDialog.close}
        >
          {i18n.t("Webhooks, workflows, and scheduled reports wait until you resume the queue.")}
        </ActionDialog>
      )}
    </Panel>
  );
}

function LocalJobs() {
  const jobs = useQuery({ ...polled("local"), queryFn: ({ signal }) => api.get("/jobs", { signal }) });
  return (
    <Panel title={i18n.t("Imports and mass updates on this node")}>
      <ErrorAlert error={jobs.error} />
      {jobs.isPending && <RowsSkeleton />}
      {jobs.data?.items.length === 0 && (
        <EmptyState
          icon="upload"
          title={i18n.t("No results")}
          hint={i18n.t("Import a file, or select records in a list to update them.")}
        />
      )}
      <Rows>
        {jobs.data?.items.map((job) => (
          <LocalJob key={job.id} job={job} />
        ))}
      </Rows>
    </Panel>
  );
}

function LocalJob({ job }: { job: Job }) {
  const userName = useUserName();
  const entity = useEntity(job.mass?.entity ?? "");
  const title = job.mass ? [i18n.t("Mass update"), entity?.plural] : [i18n.t("Import"), job.file?.name];
  const progress = progressText({ done: totalRows(job.counts), total: job.mass?.matched ?? rowsRead(job) });
  return (
    <LogEntry
      title={title.filter(Boolean).join(" · ")}
      state={<JobStatus job={job} />}
      note={[formatTime(job.created_at), userName(job.actor), progress].join(" · ")}
      error={job.error?.message}
      actions={
        <>
          {isActive(job) && (
            <RequestButton request={() => runJobAction(job.id, "cancel")}>{i18n.t("Stop")}</RequestButton>
          )}
          {(job.state === "stopped" || (job.state === "waiting" && job.error)) && (
            <RequestButton request={() => runJobAction(job.id, "resume")}>{i18n.t("Resume")}</RequestButton>
          )}
        </>
      }
    >
      {i18n.t("Created: {created} · Updated: {updated} · Failed: {failed}", job.counts)}
      {[...new Set(job.skipped?.map((record) => record.reason))].map((reason) => (
        <Text key={reason} size="xs">
          {reason}
        </Text>
      ))}
      {!job.mass && (
        <AnchorLink to="/import/$id" params={{ id: String(job.id) }} inherit>
          {i18n.t("Open import")}
        </AnchorLink>
      )}
    </LogEntry>
  );
}
