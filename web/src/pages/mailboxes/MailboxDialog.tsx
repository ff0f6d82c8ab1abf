import { i18n } from "@lingui/core";
import { Alert, Checkbox, MultiSelect, NativeSelect, SimpleGrid, TextInput } from "@mantine/core";
import { useSetState } from "@mantine/hooks";
import { api, Problem } from "../../api/client";
import { currentActor, useHasPrivilege } from "../../api/currentUser";
import { type Mailbox, mailboxesQuery } from "../../api/email";
import { queryClient, useItem } from "../../api/hooks";
import { rolesIn, usePermissions } from "../../api/permissions";
import type { Api } from "../../api/types";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { useIsMaster } from "../../ui/HeadOffice";
import { InputLink } from "../../ui/InputLink";
import { InputLookup } from "../../ui/InputLookup";
import { type Connection, ConnectionFields } from "./ConnectionFields";
import { kindLabels, toOptions, visibilityLabels } from "./labels";
import { authorize, inputOf } from "./providers";

type Settings = Omit<Api["MailboxInput"], "connection">;

// withoutUnused drops the settings that belong to other kinds of mailbox.
function withoutUnused({ owner, roles, account, queue, acknowledge, ...common }: Settings): Settings {
  if (common.kind === "personal") return { ...common, owner };
  return { ...common, roles, account, ...(common.kind === "support" && { queue, acknowledge }) };
}

// MailboxDialog connects or edits a mailbox. It keeps no draft, because it holds secrets.
export function MailboxDialog({ mailbox, onClose }: { mailbox?: Mailbox; onClose: () => void }) {
  const isAdmin = useHasPrivilege("administer");
  const isMaster = useIsMaster();
  const [settings, change] = useSetState<Settings>(
    mailbox
      ? inputOf(mailbox)
      : { address: currentActor(), owner: currentActor(), kind: "personal", visibility: "private" },
  );
  const [connection, changeConnection] = useSetState<Connection>(mailbox?.connection ?? { imap: "" });
  const isPersonal = settings.kind === "personal";
  const signsIn = connection.provider && connection.provider !== mailbox?.connection?.provider;
  const save = async () => {
    const body = { ...withoutUnused(settings), connection };
    if (signsIn) return authorize({ ...body, replace: mailbox !== undefined });
    try {
      if (mailbox) await api.put("/mailboxes/{address}", { path: { address: mailbox.address }, body });
      else await api.post("/mailboxes", { body });
    } catch (error) {
      if (error instanceof Problem && error.item === "authorization") return authorize({ ...body, replace: true });
      throw error;
    }
    await queryClient.invalidateQueries(mailboxesQuery);
  };
  return (
    <ActionDialog
      title={mailbox?.address ?? i18n.t("Connect mailbox")}
      label={signsIn ? i18n.t("Connect") : i18n.t("Save")}
      action={save}
      onClose={onClose}
    >
      <SimpleGrid cols={{ base: 1, xs: 2 }}>
        <TextInput
          label={i18n.t("Email address")}
          type="email"
          required={!signsIn}
          data-autofocus
          readOnly={mailbox !== undefined}
          value={settings.address}
          onChange={(e) => change({ address: e.currentTarget.value })}
        />
        <TextInput
          label={i18n.t("Sender name")}
          value={settings.name ?? ""}
          onChange={(e) => change({ name: e.currentTarget.value })}
        />
      </SimpleGrid>
      {isAdmin && isMaster && <AdminFields settings={settings} change={change} />}
      <NativeSelect
        label={i18n.t("Visibility")}
        description={i18n.t("The rest stays on the mail server. Sharing less does not remove stored email.")}
        data={toOptions(visibilityLabels()).filter((o) => isPersonal || o.value !== "private")}
        value={settings.visibility}
        onChange={(e) => change({ visibility: e.currentTarget.value })}
      />
      {isPersonal && settings.visibility !== "private" && (
        <Alert role="note">
          {i18n.t(
            "This applies to contacts and leads whose address you entered, or whom you have emailed from Tradepost. Other email stays private.",
          )}
        </Alert>
      )}
      <ConnectionFields
        address={settings.address}
        needsPassword={!mailbox || mailbox.problem === "credentials"}
        connection={connection}
        change={changeConnection}
      />
      {mailbox && (
        <Checkbox
          label={i18n.t("Pause syncing")}
          checked={settings.paused ?? false}
          onChange={(e) => change({ paused: e.currentTarget.checked })}
        />
      )}
    </ActionDialog>
  );
}

function AdminFields({ settings, change }: { settings: Settings; change: (changes: Partial<Settings>) => void }) {
  const { kind, account } = settings;
  const roles = rolesIn(usePermissions().data ?? []);
  const accountName = String(useItem("account", account ?? "").data?.name ?? "");
  return (
    <>
      <NativeSelect
        label={i18n.t("Type")}
        data={toOptions(kindLabels())}
        value={kind}
        onChange={({ currentTarget: { value } }) =>
          change({ kind: value, visibility: value === "personal" ? "private" : "full" })
        }
      />
      {kind === "personal" ? (
        <InputLookup
          label={i18n.t("Owner")}
          lookup="user.email"
          value={settings.owner}
          onChange={(owner) => change({ owner })}
        />
      ) : (
        <SimpleGrid cols={{ base: 1, xs: 2 }}>
          <MultiSelect
            label={i18n.t("Roles that may send")}
            placeholder={settings.roles?.length ? undefined : i18n.t("All")}
            data={roles}
            value={settings.roles ?? []}
            onChange={(roles) => change({ roles })}
          />
          <InputLink
            key={accountName}
            label={i18n.t("Account for unknown senders")}
            name="account"
            target="account"
            value={account ? { id: account, title: accountName } : null}
            onChange={(chosen) => change({ account: chosen?.id })}
          />
          {kind === "support" && (
            <>
              <InputLookup
                label={i18n.t("Queue for new cases")}
                lookup="queue.name"
                value={settings.queue}
                onChange={(queue) => change({ queue })}
              />
              <InputLookup
                label={i18n.t("Confirmation template")}
                lookup="message_template.name"
                value={settings.acknowledge}
                onChange={(acknowledge) => change({ acknowledge })}
              />
            </>
          )}
        </SimpleGrid>
      )}
    </>
  );
}
