import { i18n } from "@lingui/core";
import { Button, Fieldset, PasswordInput, Stack, Text, TextInput, Title } from "@mantine/core";
import { type FormEvent, useState } from "react";
import { api, errorMessage, type Item, type PortalError, refetchAll } from "./api";
import { FailureAlert, RecordView } from "./components";
import type { Address } from "./format";
import type { Customer } from "./types";

export function Profile({ me }: { me: Customer }) {
  return (
    <>
      <RecordView entity="contact" id={me.id} back={["orders", i18n.t("Orders")]}>
        {(contact) => <ProfileForm contact={contact} />}
      </RecordView>
      <PasswordForm />
    </>
  );
}

function ProfileForm({ contact }: { contact: Item }) {
  const [edits, setEdits] = useState<Record<string, string>>({});
  const [addressEdits, setAddressEdits] = useState<Address>({});
  const [saved, setSaved] = useState(false);
  const [busy, setBusy] = useState(false);
  const [failure, setFailure] = useState<PortalError>();
  const fields: [name: string, label: string, auto: string][] = [
    ["first_name", i18n.t("First name"), "given-name"],
    ["last_name", i18n.t("Last name"), "family-name"],
    ["phone", i18n.t("Phone"), "tel"],
    ["mobile_phone", i18n.t("Mobile phone"), "tel"],
  ];
  const addressParts: [name: keyof Address, label: string, auto: string][] = [
    ["street", i18n.t("Street"), "street-address"],
    ["postal_code", i18n.t("Postal code"), "postal-code"],
    ["city", i18n.t("City"), "address-level2"],
    ["state", i18n.t("State or region"), "address-level1"],
    ["country", i18n.t("Country"), "country-name"],
  ];
  const address = { ...((contact.mailing_address as Address) ?? {}), ...addressEdits };
  const save = async (event: FormEvent) => {
    event.preventDefault();
    setBusy(true);
    setFailure(undefined);
    setSaved(false);
    const patch: Record<string, unknown> = Object.fromEntries(Object.entries(edits).map(([k, v]) => [k, v || null]));
    if (Object.keys(addressEdits).length > 0) patch.mailing_address = address;
    await (Object.keys(patch).length > 0
      ? api.patch("/{entity}/{id}", { path: { entity: "contact", id: contact.id }, body: patch })
      : Promise.resolve()
    ).then(() => {
      refetchAll();
      setSaved(true);
    }, setFailure);
    setBusy(false);
  };
  return (
    <form onSubmit={save}>
      <Stack>
        <Title order={1} size="h2">
          {i18n.t("My profile")}
        </Title>
        {fields.map(([name, label, autoComplete]) => (
          <TextInput
            key={name}
            label={label}
            autoComplete={autoComplete}
            error={failure?.item === name && errorMessage(failure)}
            value={edits[name] ?? String(contact[name] ?? "")}
            onChange={(e) => setEdits({ ...edits, [name]: e.currentTarget.value })}
          />
        ))}
        <Fieldset legend={i18n.t("Address")}>
          <Stack gap="xs">
            {addressParts.map(([name, label, autoComplete]) => (
              <TextInput
                key={name}
                label={label}
                autoComplete={autoComplete}
                value={address[name] ?? ""}
                onChange={(e) => setAddressEdits({ ...addressEdits, [name]: e.currentTarget.value })}
              />
            ))}
          </Stack>
        </Fieldset>
        <Text size="sm">
          {i18n.t("You sign in with {email}. Contact us to change this address.", {
            email: String(contact.email ?? ""),
          })}
        </Text>
        {failure && !fields.some(([name]) => name === failure.item) && <FailureAlert failure={failure} />}
        {saved && <Text role="status">{i18n.t("Saved.")}</Text>}
        <Button type="submit" loading={busy}>
          {i18n.t("Save")}
        </Button>
      </Stack>
    </form>
  );
}

function PasswordForm() {
  const [password, setPassword] = useState("");
  const [saved, setSaved] = useState(false);
  const [failure, setFailure] = useState<PortalError>();
  const save = async (event: FormEvent) => {
    event.preventDefault();
    setFailure(undefined);
    await api.post("/password", { body: { password } }).then(() => {
      setPassword("");
      setSaved(true);
    }, setFailure);
  };
  return (
    <form onSubmit={save}>
      <Stack mt="xl">
        <Title order={2} size="h3">
          {i18n.t("Password")}
        </Title>
        <PasswordInput
          label={i18n.t("New password")}
          description={i18n.t("At least 12 characters. With a password, you can sign in without an email link.")}
          autoComplete="new-password"
          required
          error={failure && errorMessage(failure)}
          value={password}
          onChange={(e) => setPassword(e.currentTarget.value)}
        />
        {saved && <Text role="status">{i18n.t("Saved.")}</Text>}
        <Button type="submit" variant="default" w="fit-content">
          {i18n.t("Set password")}
        </Button>
      </Stack>
    </form>
  );
}
