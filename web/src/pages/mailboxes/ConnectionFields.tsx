import { i18n } from "@lingui/core";
import { Button, Checkbox, NativeSelect, SimpleGrid, TagsInput, TextInput } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { useQuery } from "@tanstack/react-query";
import type { ChangeEvent } from "react";
import type { Api } from "../../api/types";
import { DateInput } from "../../ui/DateInput";
import { Icon } from "../../ui/Icon";
import { providerLabels, providersQuery } from "./providers";

export type Connection = Api["MailConnection"];

interface Props {
  address: string;
  needsPassword: boolean;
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

const columns = { base: 1, xs: 2 };

// ConnectionFields edits a mailbox's servers and credentials.
export function ConnectionFields({ address, needsPassword, connection, change }: Props) {
  const [showAdvanced, advanced] = useDisclosure();
  const providers = useQuery(providersQuery).data ?? [];
  const input = bind(connection, change);
  return (
    <>
      {providers.length > 0 && (
        <NativeSelect
          label={i18n.t("Sign-in method")}
          data={[
            ...providers.map(({ name }) => ({ value: name, label: providerLabels[name] ?? name })),
            { value: "", label: i18n.t("Password") },
          ]}
          value={connection.provider ?? ""}
          onChange={(e) => change({ provider: e.currentTarget.value || undefined, password: undefined })}
        />
      )}
      {!connection.provider && (
        <SimpleGrid cols={columns}>
          <TextInput label={i18n.t("IMAP server")} placeholder="imap.example.com:993" required {...input("imap")} />
          <TextInput
            label={i18n.t("SMTP server")}
            placeholder={i18n.t("The company's mail server")}
            {...input("smtp")}
          />
          <TextInput label={i18n.t("Username")} placeholder={address} autoComplete="off" {...input("user")} />
          <TextInput
            label={i18n.t("Password")}
            type="password"
            autoComplete="new-password"
            required={needsPassword}
            placeholder={needsPassword ? undefined : i18n.t("Leave empty to keep it")}
            {...input("password")}
          />
        </SimpleGrid>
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
          {!connection.provider && (
            <Checkbox
              label={i18n.t("Do not use TLS (only for a server on the same machine)")}
              checked={connection.plain ?? false}
              onChange={(e) => change({ plain: e.currentTarget.checked })}
            />
          )}
        </>
      )}
    </>
  );
}
