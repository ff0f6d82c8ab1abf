import { i18n } from "@lingui/core";
import { Alert, Button, Menu, Stack, Text } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { useMutation, useQuery } from "@tanstack/react-query";
import { Suspense, useEffect, useState } from "react";
import { api } from "../../api/client";
import { currentActor, useHasPrivilege, useSession } from "../../api/currentUser";
import { type Mailbox, mailboxesQuery } from "../../api/email";
import { queryClient, useItem } from "../../api/hooks";
import { useUserName } from "../../api/records";
import type { Api } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { HeadOfficeNotice, useIsMaster } from "../../ui/HeadOffice";
import { Icon } from "../../ui/Icon";
import { lazy } from "../../ui/lazy";
import { MoreMenu } from "../../ui/MoreMenu";
import { EmptyState, PageHeader, Panel, RowsSkeleton } from "../../ui/Panel";
import { Tag } from "../../ui/Tag";
import { Signature } from "../email/Signature";
import { kindLabels, problemTexts, visibilityLabels } from "./labels";
import { authorize, inputOf, providerLabels, providersQuery, takeGrant } from "./providers";

const MailboxDialog = lazy(() => import("./MailboxDialog").then((m) => ({ default: m.MailboxDialog })));

const ProvidersPanel = lazy(() => import("./ProvidersPanel").then((m) => ({ default: m.ProvidersPanel })));

const refresh = () => queryClient.invalidateQueries(mailboxesQuery);

// MailboxesPage manages the user's signature and the mailboxes. The browser returns to it from a provider's sign-in.
export function MailboxesPage() {
  const isAdmin = useHasPrivilege("administer");
  const isMaster = useIsMaster();
  const [connecting, connectDialog] = useDisclosure();
  const { data, error, isPending } = useQuery({ ...mailboxesQuery, refetchInterval: 3_000 });
  const mailboxes = data?.filter((m) => m.can_send || m.can_manage);
  const user = useItem("user", useSession().data?.user?.id ?? "").data;
  const providers = useQuery(providersQuery);
  const address = currentActor().toLowerCase();
  const offered = (!data?.some((m) => m.address === address) && providers.data) || [];
  const start = useMutation({
    mutationFn: (provider: string) => authorize({ address, connection: { imap: "", provider } }),
  });
  const finish = useMutation({
    mutationFn: (body: Api["MailboxGrant"]) => api.post("/mailboxes/connect", { body }).then(refresh),
  });
  useEffect(() => {
    const grant = takeGrant();
    if (grant) finish.mutate(grant);
  }, [finish.mutate]);
  const disabled = providers.isError || start.isPending || finish.isPending;
  return (
    <Stack maw={960}>
      <PageHeader
        title={i18n.t("Mailboxes")}
        actions={
          <>
            {offered.map(({ name }) => (
              <Button key={name} disabled={disabled} onClick={() => start.mutate(name)}>
                {i18n.t("Connect with {provider}", { provider: providerLabels[name] })}
              </Button>
            ))}
            <Button
              variant={offered.length > 0 ? "default" : undefined}
              leftSection={<Icon name="plus" />}
              disabled={disabled}
              onClick={connectDialog.open}
            >
              {i18n.t("Connect mailbox")}
            </Button>
          </>
        }
      />
      {isAdmin && <HeadOfficeNotice reason={i18n.t("At a branch, you can manage only your own mailbox.")} />}
      <ErrorAlert error={error ?? start.error ?? finish.error ?? providers.error} />
      {finish.isPending && <Alert role="status">{i18n.t("Connecting the mailbox…")}</Alert>}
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
      <Suspense>{isAdmin && isMaster && providers.data && <ProvidersPanel providers={providers.data} />}</Suspense>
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
  const { address, status, problem, kind = "personal", visibility = "full" } = mailbox;
  const [dialog, setDialog] = useState<"resync" | "remove">();
  const close = () => setDialog(undefined);
  // The list at a branch lacks the connection.
  const edit = useMutation({
    mutationFn: async (reconnect: boolean) => {
      const current = await api.get("/mailboxes/{address}", { path: { address } });
      if (!reconnect || !current.connection?.provider) return current;
      await authorize({ ...inputOf(current), replace: true });
      return null;
    },
  });
  const userName = useUserName();
  const states: Record<string, [string, string]> = {
    syncing: [i18n.t("Syncing"), "blue"],
    synced: [i18n.t("Up to date"), "green"],
    connected: [i18n.t("Connected"), "green"],
    paused: [i18n.t("Paused"), "gray"],
    failed: [i18n.t("Failed"), "red"],
  };
  const [state, color] =
    states[problem ? "failed" : (status?.state ?? (mailbox.paused ? "paused" : "connected"))] ?? [];
  return (
    <Panel
      title={address}
      note={state && <Tag color={color}>{state}</Tag>}
      actions={
        mailbox.can_manage && (
          <MoreMenu name={address}>
            <Menu.Item onClick={() => edit.mutate(false)}>{i18n.t("Edit")}</Menu.Item>
            {status && <Menu.Item onClick={() => setDialog("resync")}>{i18n.t("Sync again")}</Menu.Item>}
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
        {status && (
          <Text size="sm" c="dimmed">
            {i18n.t("Sent by Tradepost: {sent} · No longer on the server: {removed}", status)}
          </Text>
        )}
        {status?.folders && (
          <Text size="sm" c="dimmed">
            {i18n.t("Only these folders are synced: {folders}", { folders: status.folders.join(", ") })}
          </Text>
        )}
        {status && status.to_review > 0 && (
          <Text size="sm" c="dimmed">
            {i18n.t("To review: {to_review}, including stored email that is incomplete or opened no case.", status)}
          </Text>
        )}
        {status && status.earlier > 0 && (
          <Text size="sm" c="dimmed">
            {i18n.t("Before the start date: {earlier}. To store this email, edit the date.", status)}
          </Text>
        )}
        {problem && <Alert color="orange">{problemTexts()[problem]}</Alert>}
        <ErrorAlert error={edit.error ?? status?.error} />
        {problem && problem !== "registration" && problem !== "owner" && mailbox.can_manage && (
          <Button me="auto" loading={edit.isPending} onClick={() => edit.mutate(true)}>
            {i18n.t("Reconnect")}
          </Button>
        )}
      </Stack>
      <Suspense>{edit.data && <MailboxDialog mailbox={edit.data} onClose={edit.reset} />}</Suspense>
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
