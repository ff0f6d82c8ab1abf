import { i18n } from "@lingui/core";
import {
  Alert,
  Button,
  Card,
  Checkbox,
  Fieldset,
  Group,
  NativeSelect,
  SimpleGrid,
  Stack,
  Text,
  Textarea,
  TextInput,
} from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { type ChangeEvent, useState } from "react";
import { api, Problem } from "../../api/client";
import { currentActor } from "../../api/currentUser";
import { mailboxesQuery } from "../../api/email";
import { queryClient } from "../../api/hooks";
import type { Api } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { HeadOfficeNotice, useIsMaster } from "../../ui/HeadOffice";
import { PageHeader, Panel, RowsSkeleton } from "../../ui/Panel";
import { Row, Rows } from "../../ui/Rows";
import { useUnsavedWarning } from "../../ui/unsavedChanges";

type Input = Api["MailServerInput"];

const isLoopback = (address = "") => /^(https?:\/\/)?(localhost|127\.[\d.]+|\[::1\])([:/]|$)/i.test(address);

// sentenceOf omits the code and the name of the setting, because the form highlights its input.
const sentenceOf = (error: Error) =>
  (error instanceof Problem ? error.text : error.message).replace(/^./, (first) => first.toUpperCase());

// MailServerPage sets up the SMTP server through which the company sends email.
export function MailServerPage() {
  const { data, error } = useQuery({
    queryKey: ["mail-server"],
    queryFn: ({ signal }) => api.get("/mail-server", { signal }),
  });
  const isMaster = useIsMaster();
  if (!data) return error ? <ErrorAlert error={error} /> : <RowsSkeleton />;
  return (
    <Stack maw={720} gap="sm">
      <PageHeader title={i18n.t("Outgoing email")} />
      <HeadOfficeNotice reason="" />
      <Card withBorder>
        <Fieldset variant="unstyled" disabled={isMaster === false}>
          <MailServerForm status={data} />
        </Fieldset>
      </Card>
      <Panel title={i18n.t("Related settings")}>
        <Rows>
          <Row
            to="/admin/mailboxes"
            title={i18n.t("Mailboxes")}
            detail={i18n.t("Connect email accounts and edit your signature")}
          />
        </Rows>
      </Panel>
    </Stack>
  );
}

function MailServerForm({ status: { provider, url, ...saved } }: { status: Api["MailServerStatus"] }) {
  const address = currentActor();
  const [draft, setDraft] = useState<Partial<Input>>();
  const [removing, setRemoving] = useState(false);
  // A password reaches branches only if the admin asks for it.
  const branches = !!saved.branches && !(draft?.user && !saved.user);
  const values: Input = { ...saved, from: saved.from || address, branches, ...draft };
  const mailboxes = useQuery(mailboxesQuery).data?.filter((m) => m.kind !== "personal" && m.connection?.smtp) ?? [];
  const usesMailbox = !!values.mailbox;
  const chooseMailbox = (mailbox: string) => {
    const { smtp: server = "", user = "" } = mailboxes.find((m) => m.address === mailbox)?.connection ?? {};
    setDraft({ ...draft, mailbox, server, user, password: "", from: mailbox || values.from, branches: false });
  };
  // The session, the composer and report schedules all show whether there is a server.
  const reload = () => queryClient.invalidateQueries().then(() => setDraft(undefined));
  const save = useMutation({
    mutationFn: () => api.put("/mail-server", { body: { ...values, test_to: address } }).then(reload),
  });
  useUnsavedWarning(draft !== undefined && !save.isPending);
  const input = (name: Exclude<keyof Input, "branches">) => ({
    value: values[name] ?? "",
    onChange: (e: ChangeEvent<HTMLInputElement | HTMLTextAreaElement>) =>
      setDraft({ ...draft, [name]: e.currentTarget.value }),
    error: save.error instanceof Problem && save.error.item === name,
    autoComplete: "off",
  });
  const kept = (storedWith?: string) => ({
    placeholder: storedWith && i18n.t("Leave empty to keep it"),
    autoComplete: "new-password",
  });
  return (
    <>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          save.mutate();
        }}
      >
        <Stack>
          {provider && (
            <Alert>
              {i18n.t("Your hosting provider sends your email. To send from your own address, enter your mail server.")}
            </Alert>
          )}
          <NativeSelect
            label={i18n.t("Send through")}
            description={i18n.t("To sign in with Google or Microsoft, first connect a shared mailbox.")}
            data={[{ value: "", label: i18n.t("The server below") }, ...mailboxes.map((m) => m.address)]}
            value={values.mailbox ?? ""}
            onChange={(e) => chooseMailbox(e.currentTarget.value)}
          />
          <SimpleGrid cols={{ base: 1, sm: 2 }}>
            <TextInput
              {...input("server")}
              label={i18n.t("SMTP server")}
              placeholder="smtp.example.com:587"
              required
              autoFocus={!saved.server}
              disabled={usesMailbox}
            />
            <TextInput {...input("from")} label={i18n.t("Sender address")} required />
            <TextInput {...input("user")} label={i18n.t("Username")} disabled={usesMailbox} />
            <TextInput
              {...input("password")}
              {...kept(saved.user)}
              type="password"
              label={i18n.t("Password")}
              disabled={usesMailbox}
            />
          </SimpleGrid>
          <TextInput
            value={url ?? ""}
            label={i18n.t("Web address")}
            description={i18n.t(
              "Links in emails start with this address, so their recipients must be able to open it.",
            )}
            readOnly
          />
          {isLoopback(url) && values.server && !isLoopback(values.server) && (
            <Alert color="yellow">
              {i18n.t("This address works only on this computer. Other people cannot open the links in your emails.")}
            </Alert>
          )}
          <Checkbox
            label={i18n.t("Let branches send sign-in links and scheduled reports")}
            description={i18n.t(
              "Each branch gets a copy of these credentials. Head office sends all other email from branches.",
            )}
            checked={!!values.branches}
            disabled={usesMailbox}
            onChange={(e) => setDraft({ ...draft, branches: e.currentTarget.checked })}
          />
          {saved.branches && !values.branches && (saved.user || saved.dkim_selector) && (
            <Alert color="yellow">
              {i18n.t(
                "Branches have already received these credentials. If you no longer trust a branch, replace them.",
              )}
            </Alert>
          )}
          <details>
            <summary>{i18n.t("DKIM and fax")}</summary>
            <SimpleGrid cols={{ base: 1, sm: 2 }} mt="sm">
              <TextInput {...input("dkim_selector")} label={i18n.t("DKIM selector")} />
              <Textarea
                {...input("dkim_key")}
                {...kept(saved.dkim_selector)}
                autoComplete="off"
                spellCheck={false}
                label={i18n.t("DKIM private key")}
              />
              <TextInput
                {...input("fax_gateway")}
                label={i18n.t("Fax gateway")}
                placeholder="{number}@fax.example.com"
              />
            </SimpleGrid>
          </details>
          {save.error && <ErrorAlert error={sentenceOf(save.error)} />}
          <Group>
            <Button type="submit" loading={save.isPending}>
              {i18n.t("Save and send test email")}
            </Button>
            {saved.server && (
              <Button variant="default" onClick={() => setRemoving(true)}>
                {i18n.t("Remove")}
              </Button>
            )}
            <Text role="status" size="sm">
              {save.isSuccess &&
                saved.server &&
                !draft &&
                i18n.t("Saved. A test email was sent to {address}.", { address })}
            </Text>
          </Group>
        </Stack>
      </form>
      {removing && (
        <ActionDialog
          title={i18n.t("Remove the mail server?")}
          label={i18n.t("Remove")}
          action={() => api.delete("/mail-server").then(reload)}
          onClose={() => setRemoving(false)}
        >
          <Text size="sm">{i18n.t("Email will no longer be sent through {server}.", { server: saved.server })}</Text>
        </ActionDialog>
      )}
    </>
  );
}
