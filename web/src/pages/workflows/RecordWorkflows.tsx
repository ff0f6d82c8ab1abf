// The parts of the record page that show workflows.
import { i18n } from "@lingui/core";
import { Alert, Button, Group, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { api } from "../../api/client";
import { queryClient, useEntity } from "../../api/hooks";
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
const useRequest = <Body,>(item: Item, title: string, send: (body: Body) => Promise<unknown>) =>
  useMutation({
    mutationFn: async ({ body, message }: { body: Body; message: string }) => {
      await send(body);
      const { notifications } = await import("@mantine/notifications");
      notifications.show({ title, message });
    },
    onError: notifySaveError,
    onSettled: () => queryClient.invalidateQueries({ queryKey: recordWorkflowsKey(item) }),
  });

export function WorkflowButton({ item, button }: { item: Item; button: Api["WorkflowButton"] }) {
  const start = useRequest(item, button.label, (body: { record: string }) =>
    api.post("/workflows/{name}/start", { path: { name: button.workflow }, body }),
  );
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

// CoveredValues shows the values of one record that an approval covers, and marks those that have changed.
function CoveredValues({ values }: { values: Api["WorkflowValue"][] }) {
  const entity = useEntity(values[0]?.entity ?? "");
  return (
    <Text size="sm" mt="xs" style={{ overflowWrap: "anywhere" }}>
      <b>{entity?.label}</b>
      {values.map(({ field, value, changed, previous }) => (
        <span key={field}>
          {` · ${entity?.fields.find((f) => f.name === field)?.label ?? field}: `}
          {changed ? (
            <mark>
              <del>{previous}</del> → <ins>{value || "–"}</ins>
            </mark>
          ) : (
            value
          )}
        </span>
      ))}
    </Text>
  );
}

// ApprovalBanner lets an approver decide, and tells other users who can.
export function ApprovalBanner({ item, run }: { item: Item; run: Run }) {
  const request = useRequest(item, run.label, (body: Api["WorkflowDecision"]) =>
    api.post("/workflow-runs/{run}/decision", { path: { run: run.id }, body }),
  );
  if (!run.approval) return null;
  const { subject, body, values = [], fingerprint, approvers, can_decide: canDecide } = run.approval;
  const decide = (decision: Api["WorkflowDecision"]["decision"]) =>
    request.mutate({ body: { decision, fingerprint }, message: i18n.t("Your decision was saved.") });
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
      {canDecide && body && (
        <Text size="sm" mt="xs" style={{ whiteSpace: "pre-line" }}>
          {body}
        </Text>
      )}
      {canDecide &&
        [...new Set(values.map((v) => v.record))].map((id) => (
          <CoveredValues key={id} values={values.filter((v) => v.record === id)} />
        ))}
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
