import { i18n } from "@lingui/core";
import { Alert, Button, Menu, Stack, Text } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { useQuery } from "@tanstack/react-query";
import { Suspense, useEffect, useState } from "react";
import { api } from "../../api/client";
import { useSession } from "../../api/currentUser";
import { type Mailbox, mailboxesQuery } from "../../api/email";
import { queryClient, useItem } from "../../api/hooks";
import { useUserName } from "../../api/records";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { HeadOfficeNotice, useIsMaster } from "../../ui/HeadOffice";
import { Icon } from "../../ui/Icon";
import { lazy } from "../../ui/lazy";
import { MoreMenu } from "../../ui/MoreMenu";
import { EmptyState, PageHeader, Panel, RowsSkeleton } from "../../ui/Panel";
import { Tag } from "../../ui/Tag";
import { Signature } from "../email/Signature";
import { kindLabels, visibilityLabels } from "./labels";
import { forwardAnswer, isRedirect } from "./oauth";

const MailboxDialog = lazy(() => import("./MailboxDialog").then((m) => ({ default: m.MailboxDialog })));

// MailboxesPage manages the user's signature and the mailboxes. It is also the redirect URL for OAuth.
export const MailboxesPage = () => (isRedirect() ? <OAuthRedirect /> : <Mailboxes />);

function OAuthRedirect() {
  useEffect(forwardAnswer, []);
  return <Alert>{i18n.t("You can close this window.")}</Alert>;
}

function Mailboxes() {
  const isMaster = useIsMaster();
  const [connecting, connectDialog] = useDisclosure();
  const { data, error, isPending } = useQuery({ ...mailboxesQuery, refetchInterval: 3_000 });
  const mailboxes = data?.filter((m) => m.can_send || m.can_manage);
  const user = useItem("user", useSession().data?.user?.id ?? "").data;
  return (
    <Stack maw={960}>
      <PageHeader
        title={i18n.t("Mailboxes")}
        actions={
          isMaster && (
            <Button leftSection={<Icon name="plus" />} onClick={connectDialog.open}>
              {i18n.t("Connect mailbox")}
            </Button>
          )
        }
      />
      <HeadOfficeNotice
        reason={i18n.t("Email is sent and received there, and mailbox passwords never reach a branch.")}
      />
      <ErrorAlert error={error} />
      {isPending && <RowsSkeleton />}
      {mailboxes?.length === 0 && (
        <EmptyState
          icon="mail"
          title={i18n.t("No mailboxes yet")}
          hint={i18n.t("Connect a mailbox to send from its address and see its email on timelines.")}
        />
      )}
      {mailboxes?.map((mailbox) => (
        <MailboxPanel key={mailbox.address} mailbox={mailbox} />
      ))}
      {user && (
        <Panel title={i18n.t("Your signature")}>
          <Signature html={String(user.signature ?? "")} />
        </Panel>
      )}
      <Suspense>{connecting && <MailboxDialog onClose={connectDialog.close} />}</Suspense>
    </Stack>
  );
}

function MailboxPanel({ mailbox }: { mailbox: Mailbox }) {
  const { address, status, kind = "personal", visibility = "full" } = mailbox;
  const [dialog, setDialog] = useState<"edit" | "resync" | "remove">();
  const close = () => setDialog(undefined);
  const refresh = () => queryClient.invalidateQueries(mailboxesQuery);
  const userName = useUserName();
  const states: Record<string, [string, string]> = {
    syncing: [i18n.t("Syncing"), "blue"],
    synced: [i18n.t("Up to date"), "green"],
    paused: [i18n.t("Paused"), "gray"],
    failed: [i18n.t("Failed"), "red"],
  };
  const [state, color] = states[status?.state ?? ""] ?? [];
  return (
    <Panel
      title={address}
      note={state && <Tag color={color}>{state}</Tag>}
      actions={
        mailbox.connection && (
          <MoreMenu name={address}>
            <Menu.Item onClick={() => setDialog("edit")}>{i18n.t("Edit")}</Menu.Item>
            <Menu.Item onClick={() => setDialog("resync")}>{i18n.t("Sync again")}</Menu.Item>
            <Menu.Item onClick={() => setDialog("remove")}>{i18n.t("Remove")}</Menu.Item>
          </MoreMenu>
        )
      }
    >
      <Stack gap={4} style={{ overflowWrap: "anywhere" }}>
        <Text size="sm">
          {[userName(mailbox.owner), kindLabels()[kind], visibilityLabels()[visibility]].filter(Boolean).join(" · ")}
        </Text>
        {status && (
          <Text size="sm" c="dimmed">
            {i18n.t("Stored: {stored} · Held: {held} · Skipped: {skipped} · Remaining: {remaining}", status)}
          </Text>
        )}
        {status && status.earlier > 0 && (
          <Text size="sm" c="dimmed">
            {i18n.t("Before the start date: {earlier}. To store this email, edit the date.", status)}
          </Text>
        )}
        <ErrorAlert error={status?.error} />
      </Stack>
      <Suspense>{dialog === "edit" && <MailboxDialog mailbox={mailbox} onClose={close} />}</Suspense>
      {dialog === "resync" && (
        <ActionDialog
          title={address}
          label={i18n.t("Sync again")}
          action={() => api.post("/mailboxes/{address}/resync", { path: { address } }).then(refresh)}
          onClose={close}
        >
          {i18n.t(
            "The mailbox is read again from the start. This adds earlier email with new contacts, and creates no duplicates.",
          )}
        </ActionDialog>
      )}
      {dialog === "remove" && (
        <ActionDialog
          title={address}
          label={i18n.t("Remove")}
          action={() => api.delete("/mailboxes/{address}", { path: { address } }).then(refresh)}
          onClose={close}
        >
          {i18n.t("Tradepost stops using this mailbox. Its email stays on timelines and on the mail server.")}
        </ActionDialog>
      )}
    </Panel>
  );
}
