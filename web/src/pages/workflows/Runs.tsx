import { i18n } from "@lingui/core";
import { Alert, Button } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { useState } from "react";
import { api } from "../../api/client";
import { refreshPolled, retryJob } from "../../api/queue";
import type { Run } from "../../api/workflows";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { Panel } from "../../ui/Panel";
import { RecordLink } from "../../ui/RecordLink";
import { Log, RequestButton } from "../jobs/Log";
import { RunEntry } from "./RunEntry";

// Runs lists, stops and retries the runs of a workflow.
export function Runs({ name }: { name: string }) {
  const [isStopping, stopDialog] = useDisclosure();
  const [stopped, setStopped] = useState<number>();
  const stopAll = async () => {
    setStopped((await api.post("/workflows/{name}/stop", { path: { name } })).stopped);
    await refreshPolled();
  };
  return (
    <Panel
      title={i18n.t("Runs")}
      actions={
        <Button size="xs" variant="default" onClick={stopDialog.open}>
          {i18n.t("Stop all runs")}
        </Button>
      }
    >
      {stopped !== undefined && (
        <Alert role="status" my="xs">
          {i18n.t("Runs stopped: {n}", { n: stopped })}
        </Alert>
      )}
      <Log<Run>
        name={`workflows/${name}/runs`}
        fetchPage={(query, signal) => api.get("/workflows/{name}/runs", { path: { name }, query, signal })}
        states={{
          active: i18n.t("Active"),
          failed: i18n.t("Failed"),
          done: i18n.t("Completed"),
          stopped: i18n.t("Stopped"),
        }}
        emptyHint={i18n.t("A run appears here each time the workflow starts for a record.")}
      >
        {(run) => (
          <RunEntry key={run.id} run={run} title={run.title || i18n.t("Untitled")} actions={<RunAction run={run} />}>
            <RecordLink entity={run.entity} id={run.record}>
              {i18n.t("Open record")}
            </RecordLink>
          </RunEntry>
        )}
      </Log>
      {isStopping && (
        <ActionDialog
          title={i18n.t("Stop all runs")}
          label={i18n.t("Stop all runs")}
          action={stopAll}
          onClose={stopDialog.close}
        >
          {i18n.t("This also disables the workflow. Completed steps are not undone.")}
        </ActionDialog>
      )}
    </Panel>
  );
}

function RunAction({ run: { id, state } }: { run: Run }) {
  if (state === "done" || state === "stopped") return null;
  if (state === "failed") return <RequestButton request={() => retryJob(id)}>{i18n.t("Retry")}</RequestButton>;
  return (
    <RequestButton request={() => api.post("/workflow-runs/{run}/stop", { path: { run: id } })}>
      {i18n.t("Stop")}
    </RequestButton>
  );
}
