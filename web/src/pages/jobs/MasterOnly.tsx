import { i18n } from "@lingui/core";
import { Alert, Group } from "@mantine/core";
import type { ReactNode } from "react";
import { api } from "../../api/client";
import { useQueueStatus } from "../../api/queue";
import { HeadOfficeNotice, useIsMaster } from "../../ui/HeadOffice";
import { RequestButton } from "./Log";

// MasterOnly holds content that needs the job queue. It warns if the queue is paused. At a branch, it links to a
// master instead.
export function MasterOnly({ children }: { children?: ReactNode }) {
  if (!useIsMaster())
    return <HeadOfficeNotice reason={i18n.t("Workflows, webhooks, and queued jobs run there for all branches.")} />;
  return (
    <>
      <PausedNotice />
      {children}
    </>
  );
}

// PausedNotice warns if the queue is paused.
export function PausedNotice() {
  const reason = useQueueStatus().data?.paused;
  if (!reason) return null;
  return (
    <Alert color="orange" title={i18n.t("The job queue is paused")}>
      <Group justify="space-between">
        {i18n.t("Reason: {reason}", { reason })}
        <RequestButton request={() => api.post("/job-queue/resume")}>{i18n.t("Resume")}</RequestButton>
      </Group>
    </Alert>
  );
}
