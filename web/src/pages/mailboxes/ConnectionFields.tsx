import { i18n } from "@lingui/core";
import { Button, Checkbox, Group, NativeSelect, SimpleGrid, TagsInput, Text, TextInput } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { useMutation } from "@tanstack/react-query";
import { type ChangeEvent, useState } from "react";
import type { Api } from "../../api/types";
import { DateInput } from "../../ui/DateInput";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { Icon } from "../../ui/Icon";
import { authorize, redirectUrl } from "./oauth";
import { type Provider, providers } from "./providers";

export type Connection = Api["MailConnection"];
type OAuth = Api["MailOAuth"];

interface Props {
  address: string;
  isNew: boolean;
  connection: Connection;
  change: (changes: Partial<Connection>) => void;
}

// bind returns a function that gives a text input its value and change handler.
const bind =
  <T,>(values: T, change: (changes: Partial<T>) => void) =>
  (name: keyof T) => ({
    value: String(values[name] ?? ""),
    onChange: (e: ChangeEvent<HTMLInputElement>) => change({ [name]: e.currentTarget.value } as Partial<T>),
  });

const secretInput = (isNew: boolean) => ({
  type: "password",
  autoComplete: "new-password",
  placeholder: isNew ? undefined : i18n.t("Leave empty to keep it"),
});

const newOAuth = (provider?: Provider): OAuth => ({
  client_id: "",
  token_url: provider?.tokenUrl ?? "",
  scopes: provider?.scopes.split(" "),
});

const columns = { base: 1, xs: 2 };

// ConnectionFields edits a mailbox's servers and credentials.
export function ConnectionFields({ address, isNew, connection, change }: Props) {
  const [showAdvanced, advanced] = useDisclosure();
  const provider = providers.find((p) => p.imap === connection.imap);
  const input = bind(connection, change);
  const { oauth } = connection;
  return (
    <>
      <SimpleGrid cols={columns}>
        <NativeSelect
          label={i18n.t("Provider")}
          data={[...providers.map((p) => p.name), { value: "", label: i18n.t("Other provider") }]}
          value={provider?.name ?? ""}
          onChange={(e) => {
            const chosen = providers.find((p) => p.name === e.currentTarget.value);
            change({
              imap: chosen?.imap ?? "",
              smtp: chosen?.smtp,
              password: undefined,
              oauth: chosen && newOAuth(chosen),
            });
          }}
        />
        <NativeSelect
          label={i18n.t("Sign-in method")}
          data={[{ value: "", label: i18n.t("Password") }, "OAuth"]}
          value={oauth ? "OAuth" : ""}
          onChange={(e) =>
            change({ password: undefined, oauth: e.currentTarget.value ? newOAuth(provider) : undefined })
          }
        />
        <TextInput label={i18n.t("IMAP server")} placeholder="imap.example.com:993" required {...input("imap")} />
        <TextInput label={i18n.t("SMTP server")} placeholder={i18n.t("The company's mail server")} {...input("smtp")} />
        <TextInput label={i18n.t("Username")} placeholder={address} autoComplete="off" {...input("user")} />
        {!oauth && (
          <TextInput label={i18n.t("Password")} required={isNew} {...secretInput(isNew)} {...input("password")} />
        )}
      </SimpleGrid>
      {oauth && (
        <OAuthFields
          key={provider?.name}
          {...{ address, isNew, provider, oauth }}
          change={(changes) => change({ oauth: { ...oauth, ...changes } })}
        />
      )}
      <Button
        variant="subtle"
        size="compact-sm"
        me="auto"
        aria-expanded={showAdvanced}
        leftSection={<Icon name={showAdvanced ? "expand" : "collapsed"} />}
        onClick={advanced.toggle}
      >
        {i18n.t("More options")}
      </Button>
      {showAdvanced && (
        <>
          <SimpleGrid cols={columns}>
            <TagsInput
              label={i18n.t("Folders")}
              placeholder={connection.folders?.length ? undefined : i18n.t("Inbox and sent email")}
              value={connection.folders ?? []}
              onChange={(folders) => change({ folders })}
            />
            <DateInput
              label={i18n.t("Skip email before")}
              value={connection.since ?? ""}
              onChange={(since) => change({ since })}
            />
          </SimpleGrid>
          <Checkbox
            label={i18n.t("Do not use TLS (only for a server on the same machine)")}
            checked={connection.plain ?? false}
            onChange={(e) => change({ plain: e.currentTarget.checked })}
          />
        </>
      )}
    </>
  );
}

interface OAuthProps extends Pick<Props, "address" | "isNew"> {
  provider?: Provider;
  oauth: OAuth;
  change: (changes: Partial<OAuth>) => void;
}

function OAuthFields({ address, isNew, provider, oauth, change }: OAuthProps) {
  const [endpoint, setEndpoint] = useState(provider?.authorizeUrl ?? "");
  const input = bind(oauth, change);
  const signIn = useMutation({
    mutationFn: () =>
      authorize(endpoint, { client_id: oauth.client_id, scope: oauth.scopes?.join(" ") ?? "", login_hint: address }),
    onSuccess: (grant) => change(grant),
  });
  return (
    <>
      <Text size="sm" style={{ overflowWrap: "anywhere" }}>
        {i18n.t("Use your company's OAuth client. Its redirect URL must be {url}", { url: redirectUrl() })}
      </Text>
      <SimpleGrid cols={columns}>
        <TextInput label={i18n.t("Client ID")} required {...input("client_id")} />
        <TextInput label={i18n.t("Client secret")} {...secretInput(isNew)} {...input("client_secret")} />
        <TextInput
          label={i18n.t("Authorization URL")}
          type="url"
          value={endpoint}
          onChange={(e) => setEndpoint(e.currentTarget.value)}
        />
        <TextInput label={i18n.t("Token URL")} type="url" required {...input("token_url")} />
      </SimpleGrid>
      <TagsInput
        label={i18n.t("OAuth scopes")}
        splitChars={[" "]}
        value={oauth.scopes ?? []}
        onChange={(scopes) => change({ scopes })}
      />
      <Group gap="xs">
        <Button
          variant="default"
          disabled={!/^https?:/.test(endpoint) || !oauth.client_id}
          onClick={() => signIn.mutate()}
        >
          {i18n.t("Authorize…")}
        </Button>
        <Text size="sm" role="status" flex={1}>
          {signIn.isPending && i18n.t("Continue in the provider's window.")}
          {signIn.isSuccess && i18n.t("Authorized. Save to finish. If saving fails, authorize again.")}
        </Text>
      </Group>
      <ErrorAlert error={signIn.error} />
    </>
  );
}
