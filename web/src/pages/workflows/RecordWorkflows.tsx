// The parts of the record page that show workflows.
import { i18n } from "@lingui/core";
import { Alert, Button, Group } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { callApi } from "../../api/client";
import { queryClient } from "../../api/hooks";
import { recordWorkflowsKey } from "../../api/recordWorkflows";
import type { Api, Item } from "../../api/types";
import type { Run } from "../../api/workflows";
import { Icon } from "../../ui/Icon";
import { notifySaveError } from "../../ui/notifySaveError";
import { Panel } from "../../ui/Panel";
import { RecordLink } from "../../ui/RecordLink";
import { Rows } from "../../ui/Rows";
import { RunEntry } from "./RunEntry";

// useRequest sends a button press or a decision, and confirms it, because the run history may be out of view.
const useRequest = (item: Item, path: string, title: string) =>
  useMutation({
    mutationFn: async ({ body, message }: { body: object; message: string }) => {
      await callApi("POST", path, { body });
      const { notifications } = await import("@mantine/notifications");
      notifications.show({ title, message });
    },
    onError: notifySaveError,
    onSettled: () => queryClient.invalidateQueries({ queryKey: recordWorkflowsKey(item) }),
  });

export function WorkflowButton({ item, button }: { item: Item; button: Api["WorkflowButton"] }) {
  const start = useRequest(item, `workflows/${button.workflow}/start`, button.label);
  return (
    <Button
      variant="default"
      maw="100%"
      leftSection={<Icon name="workflow" size={14} />}
      loading={start.isPending}
      onClick={() => start.mutate({ body: { record: item.id }, message: i18n.t("Your request was saved.") })}
    >
      {button.label}
    </Button>
  );
}

// ApprovalBanner lets an approver decide, and tells other users who can.
export function ApprovalBanner({ item, run }: { item: Item; run: Run }) {
  const request = useRequest(item, `workflow-runs/${run.id}/decision`, run.label);
  if (!run.approval) return null;
  const { subject, approvers, can_decide: canDecide } = run.approval;
  const decide = (decision: Api["WorkflowDecision"]["decision"]) =>
    request.mutate({ body: { decision }, message: i18n.t("Your decision was saved.") });
  return (
    <Alert
      color={canDecide ? "orange" : "blue"}
      icon={<Icon name="task" size={20} />}
      title={canDecide ? i18n.t("Your approval is needed") : i18n.t("Waiting for approval")}
    >
      <Group justify="space-between" gap="xs">
        <span>
          {subject || run.label}
          {!canDecide && ` · ${approvers.join(", ")}`}
          {run.record !== item.id && (
            <>
              {" · "}
              <RecordLink entity={run.entity} id={run.record}>
                {run.title || i18n.t("Open record")}
              </RecordLink>
            </>
          )}
        </span>
        {canDecide && (
          <Group gap="xs">
            <Button disabled={request.isPending} onClick={() => decide("approved")}>
              {i18n.t("Approve")}
            </Button>
            <Button disabled={request.isPending} variant="default" onClick={() => decide("rejected")}>
              {i18n.t("Reject")}
            </Button>
          </Group>
        )}
      </Group>
    </Alert>
  );
}

export function RunHistory({ runs }: { runs: Run[] }) {
  const [limit, setLimit] = useState(3);
  return (
    <Panel title={i18n.t("Workflows")} note={runs.length}>
      <Rows>
        {runs.slice(0, limit).map((run) => (
          <RunEntry key={run.id} run={run} title={run.label} />
        ))}
      </Rows>
      {runs.length > limit && (
        <Button variant="subtle" size="xs" onClick={() => setLimit(Number.POSITIVE_INFINITY)}>
          {i18n.t("Show more")}
        </Button>
      )}
    </Panel>
  );
}
