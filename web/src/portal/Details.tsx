import { i18n } from "@lingui/core";
import { Alert, Button, Fieldset, PasswordInput, Stack, Text, TextInput, Title } from "@mantine/core";
import { type FormEvent, useState } from "react";
import { ask, changed, type Fault, type Item, plain } from "./ask";
import { One } from "./parts";
import type { Address } from "./texts";
import type { Me } from "./who";

export function Details({ me }: { me: Me }) {
  return (
    <>
      <One path={`contact/${me.id}`} back={["orders", i18n.t("Orders")]}>
        {(contact) => <Form contact={contact} />}
      </One>
      <Password />
    </>
  );
}

function Form({ contact }: { contact: Item }) {
  const [typed, setTyped] = useState<Record<string, string>>({});
  const [place, setPlace] = useState<Address>({});
  const [done, setDone] = useState(false);
  const [busy, setBusy] = useState(false);
  const [fault, setFault] = useState<Fault>();
  const fields: [name: string, label: string, auto: string][] = [
    ["first_name", i18n.t("First name"), "given-name"],
    ["last_name", i18n.t("Last name"), "family-name"],
    ["phone", i18n.t("Telephone"), "tel"],
    ["mobile_phone", i18n.t("Mobile phone"), "tel"],
  ];
  const parts: [name: keyof Address, label: string, auto: string][] = [
    ["street", i18n.t("Street"), "street-address"],
    ["postal_code", i18n.t("Postal code"), "postal-code"],
    ["city", i18n.t("City"), "address-level2"],
    ["state", i18n.t("Region"), "address-level1"],
    ["country", i18n.t("Country"), "country-name"],
  ];
  const address = { ...((contact.mailing_address as Address) ?? {}), ...place };
  const save = async (event: FormEvent) => {
    event.preventDefault();
    setBusy(true);
    setFault(undefined);
    setDone(false);
    const change: Record<string, unknown> = Object.fromEntries(Object.entries(typed).map(([k, v]) => [k, v || null]));
    if (Object.keys(place).length > 0) change.mailing_address = address;
    await (Object.keys(change).length > 0 ? ask("PATCH", `contact/${contact.id}`, change) : Promise.resolve()).then(
      () => {
        changed();
        setDone(true);
      },
      setFault,
    );
    setBusy(false);
  };
  return (
    <form onSubmit={save}>
      <Stack>
        <Title order={1} size="h2">
          {i18n.t("My details")}
        </Title>
        {fields.map(([name, label, auto]) => (
          <TextInput
            key={name}
            label={label}
            autoComplete={auto}
            required={name === "last_name"}
            error={fault?.item === name && plain(fault)}
            value={typed[name] ?? String(contact[name] ?? "")}
            onChange={(e) => setTyped({ ...typed, [name]: e.currentTarget.value })}
          />
        ))}
        <Fieldset legend={i18n.t("Address")}>
          <Stack gap="xs">
            {parts.map(([name, label, auto]) => (
              <TextInput
                key={name}
                label={label}
                autoComplete={auto}
                value={address[name] ?? ""}
                onChange={(e) => setPlace({ ...place, [name]: e.currentTarget.value })}
              />
            ))}
          </Stack>
        </Fieldset>
        <Text size="sm">
          {i18n.t("You sign in with {email}. To change that, write to us.", { email: String(contact.email ?? "") })}
        </Text>
        {fault && !fields.some(([name]) => name === fault.item) && (
          <Alert color="red" role="alert">
            {plain(fault)}
          </Alert>
        )}
        {done && <Text role="status">{i18n.t("Saved.")}</Text>}
        <Button type="submit" loading={busy}>
          {i18n.t("Save")}
        </Button>
      </Stack>
    </form>
  );
}

function Password() {
  const [password, setPassword] = useState("");
  const [done, setDone] = useState(false);
  const [fault, setFault] = useState<Fault>();
  const save = async (event: FormEvent) => {
    event.preventDefault();
    setFault(undefined);
    await ask("POST", "password", { password }).then(() => {
      setPassword("");
      setDone(true);
    }, setFault);
  };
  return (
    <form onSubmit={save}>
      <Stack mt="xl">
        <Title order={2} size="h3">
          {i18n.t("Password")}
        </Title>
        <PasswordInput
          label={i18n.t("New password")}
          description={i18n.t("At least 12 characters. With it you need no link to sign in.")}
          autoComplete="new-password"
          required
          error={fault && plain(fault)}
          value={password}
          onChange={(e) => setPassword(e.currentTarget.value)}
        />
        {done && <Text role="status">{i18n.t("Saved.")}</Text>}
        <Button type="submit" variant="default" w="fit-content">
          {i18n.t("Set a password")}
        </Button>
      </Stack>
    </form>
  );
}
