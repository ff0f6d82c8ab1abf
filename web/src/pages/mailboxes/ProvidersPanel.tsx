import { i18n } from "@lingui/core";
import { Button, Group, Stack, Text, TextInput } from "@mantine/core";
import { useSetState } from "@mantine/hooks";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { api } from "../../api/client";
import { queryClient } from "../../api/hooks";
import type { Api } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { Panel } from "../../ui/Panel";
import { providerLabels, providersQuery } from "./providers";

type Provider = Api["MailProvider"];

const redirectPath = "/oauth/mail";

// ProvidersPanel lets an admin at head office save the company's OAuth clients.
export function ProvidersPanel({ providers }: { providers: Provider[] }) {
  const [editing, setEditing] = useState<string>();
  const saved = (name: string) => providers.find((p) => p.name === name);
  return (
    <Panel title={i18n.t("Google and Microsoft")}>
      <Stack gap="xs">
        <Text size="sm">
          {i18n.t("Register Tradepost with your provider once. Users then connect their mailboxes without a password.")}
        </Text>
        <Group gap="xs">
          {Object.entries(providerLabels).map(([name, provider]) => (
            <Button key={name} variant="default" onClick={() => setEditing(name)}>
              {saved(name)
                ? i18n.t("Edit the {provider} registration", { provider })
                : i18n.t("Set up {provider}", { provider })}
            </Button>
          ))}
        </Group>
      </Stack>
      {editing && <ProviderDialog name={editing} saved={saved(editing)} onClose={() => setEditing(undefined)} />}
    </Panel>
  );
}

function ProviderDialog({ name, saved, onClose }: { name: string; saved?: Provider; onClose: () => void }) {
  const headOffice = useQuery({ queryKey: ["mail-server"], queryFn: () => api.get("/mail-server") }).data?.url;
  const [values, change] = useSetState({
    client_id: saved?.client_id ?? "",
    tenant: saved?.tenant ?? "",
    client_secret: "",
  });
  const input = (key: keyof typeof values, label: string) => (
    <TextInput
      label={label}
      required
      {...(key === "client_secret" ? { type: "password", autoComplete: "new-password" } : { autoComplete: "off" })}
      value={values[key]}
      onChange={(e) => change({ [key]: e.currentTarget.value.trim() })}
    />
  );
  const path = { name };
  const refresh = () => queryClient.invalidateQueries({ queryKey: providersQuery.queryKey });
  const save = () =>
    api.put("/mail-providers/{name}", { path, body: { ...values, endpoints: saved?.endpoints } }).then(refresh);
  const remove = useMutation({
    mutationFn: () => api.delete("/mail-providers/{name}", { path }).then(refresh),
    onSuccess: onClose,
  });
  return (
    <ActionDialog title={providerLabels[name] ?? name} label={i18n.t("Save")} action={save} onClose={onClose}>
      <TextInput
        label={i18n.t("Redirect URI")}
        description={i18n.t(
          "Create a web application with this URI at the provider. Browsers at all branches must be able to open it.",
        )}
        readOnly
        value={saved?.redirect_uri ?? (headOffice ? headOffice + redirectPath : "")}
        onFocus={(e) => e.currentTarget.select()}
      />
      {name === "microsoft" && input("tenant", i18n.t("Directory (tenant) ID"))}
      {input("client_id", i18n.t("Client ID"))}
      {input("client_secret", i18n.t("Client secret"))}
      {saved && (
        <Button variant="default" me="auto" loading={remove.isPending} onClick={() => remove.mutate()}>
          {i18n.t("Remove")}
        </Button>
      )}
      <ErrorAlert error={remove.error} />
    </ActionDialog>
  );
}
