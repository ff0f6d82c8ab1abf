import { i18n } from "@lingui/core";
import { Alert, Button, Code, Group, SimpleGrid, Stack, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { Suspense, useState } from "react";
import { api } from "../../api/client";
import { serverText } from "../../api/errorText";
import { useEntity } from "../../api/hooks";
import { pendingFieldIds } from "../../api/records";
import type { Entity, Item } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { useIsMaster } from "../../ui/HeadOffice";
import { fieldsNamed } from "../../ui/labels";
import { lazy } from "../../ui/lazy";
import { AnchorLink } from "../../ui/links";
import { Panel, RowsSkeleton } from "../../ui/Panel";
import { BasisNote, coverageText } from "../../ui/report/Coverage";
import { textOf } from "../../ui/Value";
import { Fact, Facts, SkipReasons } from "./Facts";
import { refreshCampaign, useAudience } from "./queries";
import { Results } from "./Results";

const AudienceDialog = lazy(() => import("./dialogs").then((m) => ({ default: m.AudienceDialog })));
const EmailDialog = lazy(() => import("./dialogs").then((m) => ({ default: m.EmailDialog })));
const SendDialog = lazy(() => import("./dialogs").then((m) => ({ default: m.SendDialog })));
const TestDialog = lazy(() => import("./dialogs").then((m) => ({ default: m.TestDialog })));

interface Props {
  entity: Entity;
  campaign: Item;
  canEdit?: boolean; // undefined until it is known
}

const isFinished = (campaign: Item) => campaign.status === "completed" || campaign.status === "cancelled";
const isActive = (campaign: Item) => campaign.status === "scheduled" || campaign.status === "sending";

// CampaignPanels is the part of a campaign's page that sets up its email and shows its results.
export function CampaignPanels({ entity, campaign, canEdit }: Props) {
  const [dialog, setDialog] = useState<"audience" | "email">();
  const audience = useEntity(String(campaign.audience));
  const editButton = (name: typeof dialog) =>
    canEdit &&
    !isFinished(campaign) &&
    !isActive(campaign) && (
      <Button variant="subtle" size="compact-sm" onClick={() => setDialog(name)}>
        {i18n.t("Edit")}
      </Button>
    );
  const settings = (...names: string[]) =>
    fieldsNamed(entity, names).map((f) => {
      const text = textOf(f, campaign[f.name]);
      return (
        <Fact key={f.name} label={f.label}>
          {text && ["filter", "exclude"].includes(f.name) ? <Code>{text}</Code> : text || "—"}
        </Fact>
      );
    });
  const dialogProps = { entity, campaign, onClose: () => setDialog(undefined) };
  return (
    <Stack gap="sm">
      {Boolean(campaign.last_error) && (
        <Alert
          color="orange"
          title={campaign.status === "sending" ? i18n.t("Sending is delayed") : i18n.t("Could not send")}
        >
          {serverText(String(campaign.last_error))}
        </Alert>
      )}
      {pendingFieldIds(campaign) && campaign.status !== "draft" && (
        <Alert role="status">{i18n.t("This change takes effect when it reaches head office.")}</Alert>
      )}
      {Boolean(campaign.test_to) && (
        <Alert role="status">{i18n.t("A test for {address} is queued.", { address: campaign.test_to })}</Alert>
      )}
      {canEdit === false && !isFinished(campaign) && (
        <BasisNote
          text={i18n.t("You can view this campaign, but not edit or send it. Ask an administrator for access.")}
        />
      )}
      <Results campaign={campaign} />
      <SimpleGrid cols={{ base: 1, sm: 2 }} spacing="sm">
        <Panel title={i18n.t("Audience")} note={audience?.plural} actions={editButton("audience")}>
          <Facts>{settings("filter", "exclude", "purpose")}</Facts>
          {audience && !campaign.started_at && !isFinished(campaign) && <AudienceCount campaign={campaign} />}
        </Panel>
        <Panel title={i18n.t("Email")} actions={editButton("email")}>
          <Facts>{settings("template", "sender", "sender_name", "reply_to", "hourly_limit")}</Facts>
          {!campaign.template && !isFinished(campaign) && (
            <BasisNote text={i18n.t("To send this campaign, choose a template.")} />
          )}
          <Group mt="xs">
            <ListLink entity="message_template" />
            {useIsMaster() && <ListLink entity="suppression" />}
          </Group>
        </Panel>
      </SimpleGrid>
      <Suspense>
        {dialog === "audience" && <AudienceDialog {...dialogProps} />}
        {dialog === "email" && <EmailDialog {...dialogProps} />}
      </Suspense>
    </Stack>
  );
}

function ListLink({ entity }: { entity: string }) {
  const plural = useEntity(entity)?.plural;
  return (
    plural && (
      <AnchorLink size="sm" to="/$entity" params={{ entity }}>
        {plural}
      </AnchorLink>
    )
  );
}

function AudienceCount({ campaign }: { campaign: Item }) {
  const { data, error } = useAudience(campaign);
  const isMaster = useIsMaster();
  if (!data) return error ? <ErrorAlert error={error} /> : <RowsSkeleton rows={2} />;
  return (
    <>
      <Facts>
        <Fact label={i18n.t("Recipients")}>{data.recipients}</Fact>
        <Fact label={i18n.t("Skipped")}>{data.total - data.recipients}</Fact>
        <SkipReasons counts={data.skipped} />
      </Facts>
      <BasisNote text={coverageText(data)} />
      {isMaster === false && (
        <Text size="xs" c="dimmed" mt="xs">
          {i18n.t("Head office also skips suppressed addresses.")}
        </Text>
      )}
    </>
  );
}

// CampaignActions are the buttons that test, send, pause, resume and cancel a campaign.
export function CampaignActions({ campaign }: { campaign: Item }) {
  const [dialog, setDialog] = useState<"test" | "send" | "cancel">();
  const pause = useMutation({
    mutationFn: () => api.post("/campaign/{id}/pause", { path: { id: campaign.id } }).then(refreshCampaign),
  });
  const onClose = () => setDialog(undefined);
  if (isFinished(campaign)) return null;
  return (
    <>
      <ErrorAlert error={pause.error} />
      {campaign.status !== "draft" && (
        <Button variant="default" onClick={() => setDialog("cancel")}>
          {i18n.t("Cancel campaign")}
        </Button>
      )}
      {isActive(campaign) ? (
        <Button loading={pause.isPending} onClick={() => pause.mutate()}>
          {i18n.t("Pause")}
        </Button>
      ) : (
        <>
          <Button variant="default" disabled={!campaign.template} onClick={() => setDialog("test")}>
            {i18n.t("Send test")}
          </Button>
          <Button disabled={!campaign.template} onClick={() => setDialog("send")}>
            {campaign.started_at ? i18n.t("Resume") : i18n.t("Send or schedule")}
          </Button>
        </>
      )}
      <Suspense>
        {dialog === "test" && <TestDialog campaign={campaign} onClose={onClose} />}
        {dialog === "send" && <SendDialog campaign={campaign} onClose={onClose} />}
      </Suspense>
      {dialog === "cancel" && (
        <ActionDialog
          title={i18n.t("Cancel campaign")}
          label={i18n.t("Stop sending")}
          action={() => api.post("/campaign/{id}/cancel", { path: { id: campaign.id } }).then(refreshCampaign)}
          onClose={onClose}
        >
          {i18n.t("The remaining recipients are skipped, and the campaign cannot be resumed.")}
        </ActionDialog>
      )}
    </>
  );
}
