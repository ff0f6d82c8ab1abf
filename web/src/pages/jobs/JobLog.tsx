import { i18n } from "@lingui/core";
import { Code, Text } from "@mantine/core";
import { api } from "../../api/client";
import { type QueuedJob, retryJob } from "../../api/queue";
import { numberFormat } from "../../ui/format";
import { Tag } from "../../ui/Tag";
import { Log, RequestButton } from "./Log";
import { formatTime, LogEntry } from "./LogEntry";

const stateLabels = () => ({
  waiting: i18n.t("Queued"),
  failed: i18n.t("Failed"),
  done: i18n.t("Completed"),
  canceled: i18n.t("Canceled"),
});

const stateColors = { waiting: "blue", failed: "red", done: "green", canceled: "gray" };

const kindLabels = (): Record<string, string> => ({
  webhook: i18n.t("Webhook"),
  workflow: i18n.t("Workflow"),
  workflow_timer: i18n.t("Workflow timer"),
  workflow_scan: i18n.t("Workflow record scan"),
  email: i18n.t("Email"),
  import: i18n.t("Import"),
  mass_update: i18n.t("Mass update"),
  report: i18n.t("Scheduled report"),
  retention: i18n.t("Data retention"),
  campaign: i18n.t("Campaign"),
  deadlines: i18n.t("SLA deadline update"),
  model_fit: i18n.t("Model fit"),
  erasure: i18n.t("Search for an erased person"),
  consent_email: i18n.t("Consent confirmation"),
  reencrypt: i18n.t("Re-encryption"),
});

export function progressText({ done, total }: { done: number; total?: number }): string {
  const { format } = numberFormat();
  return total
    ? i18n.t("{done} of {total}", { done: format(done), total: format(total) })
    : i18n.t("Processed: {done}", { done: format(done) });
}

// JobLog lists the masters' jobs, or only the deliveries of a webhook.
export function JobLog({ webhook, emptyHint }: { webhook?: string; emptyHint: string }) {
  const titleOf = (job: QueuedJob) => {
    const source = [kindLabels()[job.kind] ?? job.kind, job.group_name];
    const payload = job.payload as { type?: string } | null;
    return [...(webhook ? [] : source), payload?.type].filter(Boolean).join(" · ");
  };
  return (
    <Log<QueuedJob>
      name={webhook ? `webhooks/${webhook}` : "jobs"}
      fetchPage={(query, signal) =>
        webhook
          ? api.get("/webhooks/{name}/deliveries", { path: { name: webhook }, query, signal })
          : api.get("/job-queue/jobs", { query, signal })
      }
      states={stateLabels()}
      emptyHint={emptyHint}
    >
      {(job) => <JobEntry key={job.id} job={job} title={titleOf(job)} />}
    </Log>
  );
}

function JobEntry({ job, title }: { job: QueuedJob; title: string }) {
  const { id, state, attempts = [] } = job;
  const time = formatTime(job.time);
  const error = attempts.at(-1)?.error;
  // Stopping a run also closes its approval tasks.
  const cancel = () =>
    job.kind === "workflow"
      ? api.post("/workflow-runs/{run}/stop", { path: { run: id } })
      : api.post("/job-queue/jobs/{job}/cancel", { path: { job: id } });
  const notes = [
    state === "waiting" ? i18n.t("Scheduled for {time}", { time }) : time,
    attempts.length > 0 && i18n.t("Attempts: {n}", { n: attempts.length }),
    job.progress && progressText(job.progress),
  ];
  const retryLabels = {
    waiting: error && i18n.t("Run now"), // without an error, the job is meant to wait
    failed: i18n.t("Retry"),
    canceled: i18n.t("Retry"),
    done: job.kind === "webhook" && i18n.t("Send again"),
  };
  const retryLabel = retryLabels[state];
  return (
    <LogEntry
      title={title}
      state={<Tag color={stateColors[state]}>{stateLabels()[state]}</Tag>}
      note={notes.filter(Boolean).join(" · ")}
      error={error}
      actions={
        <>
          {retryLabel && <RequestButton request={() => retryJob(id)}>{retryLabel}</RequestButton>}
          {(state === "waiting" || state === "failed") && (
            <RequestButton request={cancel}>{i18n.t("Cancel")}</RequestButton>
          )}
        </>
      }
    >
      <ol>
        {attempts.map((attempt) => (
          <li key={attempt.at}>
            {attempt.error ?? i18n.t("Completed")}
            <Text size="xs" c="dimmed">
              {i18n.t("{time} on node {node}, {ms} ms", {
                time: formatTime(attempt.at),
                node: attempt.node,
                ms: attempt.duration_ms,
              })}
            </Text>
          </li>
        ))}
      </ol>
      <Code block>{JSON.stringify({ id, payload: job.payload }, null, 2)}</Code>
    </LogEntry>
  );
}
