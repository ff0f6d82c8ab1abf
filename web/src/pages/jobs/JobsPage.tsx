import { i18n } from "@lingui/core";
import { Button, Stack } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { api } from "../../api/client";
import { useHasPrivilege } from "../../api/currentUser";
import { refreshPolled, useQueueStatus } from "../../api/queue";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { numberFormat } from "../../ui/format";
import { HeadOfficeNotice, useIsMaster } from "../../ui/HeadOffice";
import { PageHeader, Panel } from "../../ui/Panel";
import { JobLog } from "./JobLog";
import { PausedNotice } from "./MasterOnly";

// JobsPage shows the jobs of the masters, or those of this branch. Only administrators see the jobs of others.
export const JobsPage = () => (
  <Stack maw={960}>
    <PageHeader title={i18n.t("Jobs")} />
    <HeadOfficeNotice
      title={i18n.t("This page shows only the jobs of this branch")}
      reason={i18n.t(
        "Imports and mass updates that were started here are listed below. All other jobs run at head office.",
      )}
    />
    <PausedNotice />
    <Queue />
  </Stack>
);

const maxJobsCounted = 1000; // api.MaxJobsCounted
const countText = (n: number) => numberFormat().format(n) + (n < maxJobsCounted ? "" : "+");

function Queue() {
  const status = useQueueStatus().data;
  const isMaster = useIsMaster();
  const isAdmin = useHasPrivilege("administer");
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
        isMaster &&
        status &&
        !status.paused && (
          <Button size="xs" variant="default" onClick={pauseDialog.open}>
            {i18n.t("Pause queue")}
          </Button>
        )
      }
    >
      <JobLog
        emptyHint={
          isMaster && isAdmin
            ? i18n.t("Webhook deliveries, workflow runs, and scheduled work appear here.")
            : i18n.t("Import a file, or select records in a list to update them.")
        }
      />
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
