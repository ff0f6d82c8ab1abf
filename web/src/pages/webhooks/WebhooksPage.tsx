import { i18n } from "@lingui/core";
import { Alert, Button, Code, Group, Menu, Stack, Switch, Text } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { useState } from "react";
import { api } from "../../api/client";
import { refreshPolled, useQueueAction, useWebhooks, type Webhook } from "../../api/queue";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { FormDialog } from "../../ui/form/FormDialog";
import { useIsMaster } from "../../ui/HeadOffice";
import { Icon } from "../../ui/Icon";
import { MoreMenu } from "../../ui/MoreMenu";
import { EmptyState, PageHeader, Panel, RowsSkeleton } from "../../ui/Panel";
import { Secret } from "../../ui/Secret";
import { JobLog } from "../jobs/JobLog";
import { MasterOnly } from "../jobs/MasterOnly";
import { ReplayDialog, WebhookDialog } from "./dialogs";

// WebhooksPage manages webhooks and shows their deliveries.
export function WebhooksPage() {
  const isMaster = useIsMaster();
  const [isCreating, createDialog] = useDisclosure();
  const [saved, setSaved] = useState<Webhook>();
  return (
    <Stack maw={960}>
      <PageHeader
        title={i18n.t("Webhooks")}
        actions={
          isMaster && (
            <Button leftSection={<Icon name="plus" />} onClick={createDialog.open}>
              {i18n.t("New webhook")}
            </Button>
          )
        }
      />
      <MasterOnly>
        <Webhooks onSaved={setSaved} />
      </MasterOnly>
      {isCreating && <WebhookDialog onSaved={setSaved} onClose={createDialog.close} />}
      {(saved?.secret || saved?.warning) && !isCreating && (
        <FormDialog title={saved.name} onClose={() => setSaved(undefined)}>
          {saved.warning && (
            <Alert color="orange" mb="sm">
              {saved.warning}
            </Alert>
          )}
          {saved.secret && (
            <Secret
              label={i18n.t("Signing secret")}
              value={saved.secret}
              hint={i18n.t(
                "The receiver needs this secret to verify requests. Copy it now. It will not be shown again.",
              )}
            />
          )}
        </FormDialog>
      )}
    </Stack>
  );
}

function Webhooks({ onSaved }: { onSaved: (webhook: Webhook) => void }) {
  const webhooks = useWebhooks();
  const [openLog, setOpenLog] = useState("");
  return (
    <>
      <ErrorAlert error={webhooks.error} />
      {webhooks.isPending && <RowsSkeleton />}
      {webhooks.data?.length === 0 && (
        <EmptyState
          icon="webhook"
          title={i18n.t("No webhooks yet")}
          hint={i18n.t("Add a webhook to notify another system when records change.")}
        />
      )}
      {webhooks.data?.map((webhook) => (
        <WebhookPanel
          key={webhook.id}
          webhook={webhook}
          onSaved={onSaved}
          showLog={openLog === webhook.id}
          onShowLog={(show) => setOpenLog(show ? webhook.id : "")}
        />
      ))}
    </>
  );
}

interface PanelProps {
  webhook: Webhook;
  showLog: boolean;
  onShowLog: (show: boolean) => void;
  onSaved: (webhook: Webhook) => void;
}

function WebhookPanel({ webhook, showLog, onShowLog, onSaved }: PanelProps) {
  const { name, events, disabled } = webhook;
  const [dialog, setDialog] = useState<"edit" | "replay" | "rotate" | "delete">();
  const [replayed, setReplayed] = useState<number>();
  const toggle = useQueueAction();
  const close = () => setDialog(undefined);
  return (
    <Panel
      title={name}
      actions={
        <>
          <Switch
            label={i18n.t("Enabled")}
            checked={!disabled}
            onChange={() =>
              toggle.mutate(() =>
                api.patch("/webhooks/{name}", { path: { name }, body: { enabled: Boolean(disabled) } }),
              )
            }
          />
          <MoreMenu name={name}>
            <Menu.Item onClick={() => setDialog("edit")}>{i18n.t("Edit")}</Menu.Item>
            <Menu.Item onClick={() => setDialog("replay")}>{i18n.t("Replay deliveries")}</Menu.Item>
            <Menu.Item onClick={() => setDialog("rotate")}>{i18n.t("Rotate secret")}</Menu.Item>
            <Menu.Item onClick={() => setDialog("delete")}>{i18n.t("Delete")}</Menu.Item>
          </MoreMenu>
        </>
      }
    >
      <Stack gap="xs" style={{ overflowWrap: "anywhere" }}>
        <Text size="sm" c="dimmed">
          {webhook.url}
        </Text>
        <Group gap="xs">
          {events?.length
            ? events.map((event) => <Code key={event}>{event}</Code>)
            : i18n.t("Called only by workflows")}
        </Group>
        {disabled && (
          <Text size="sm" c="var(--app-warning)">
            {i18n.t("Disabled: {reason}", { reason: disabled })}
          </Text>
        )}
        <ErrorAlert error={toggle.error} />
        {replayed !== undefined && (
          <Alert role="status">{i18n.t("Deliveries queued again: {n}", { n: replayed })}</Alert>
        )}
        <Button
          variant="subtle"
          size="compact-sm"
          me="auto"
          aria-expanded={showLog}
          leftSection={<Icon name={showLog ? "expand" : "collapsed"} />}
          onClick={() => onShowLog(!showLog)}
        >
          {i18n.t("Delivery log")}
        </Button>
      </Stack>
      {showLog && <JobLog webhook={name} emptyHint={i18n.t("Deliveries appear here after the first event.")} />}
      {dialog === "edit" && <WebhookDialog webhook={webhook} onSaved={onSaved} onClose={close} />}
      {dialog === "replay" && <ReplayDialog name={name} onQueued={setReplayed} onClose={close} />}
      {dialog === "rotate" && (
        <ActionDialog
          title={name}
          label={i18n.t("Rotate secret")}
          action={() => api.post("/webhooks/{name}/rotate-secret", { path: { name } }).then(onSaved)}
          onClose={close}
        >
          {i18n.t("For 24 hours, requests are signed with both the old and the new secret.")}
        </ActionDialog>
      )}
      {dialog === "delete" && (
        <ActionDialog
          title={i18n.t("Delete {name}", { name })}
          label={i18n.t("Delete")}
          action={() => api.delete("/webhooks/{name}", { path: { name } }).then(refreshPolled)}
          onClose={close}
        >
          {i18n.t("Its delivery log is deleted too, and queued deliveries are not sent.")}
        </ActionDialog>
      )}
    </Panel>
  );
}
