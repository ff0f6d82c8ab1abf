import { i18n } from "@lingui/core";
import { Button, Code, Menu, MultiSelect, NativeSelect, Stack, Text, TextInput } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { api, fetchPage } from "../../api/client";
import { polled, refreshPolled } from "../../api/queue";
import { useUserName, useUsers } from "../../api/records";
import { useSites } from "../../api/sites";
import type { Api } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { FormDialog } from "../../ui/form/FormDialog";
import { HeadOfficeNotice, useIsMaster } from "../../ui/HeadOffice";
import { Icon } from "../../ui/Icon";
import { MoreMenu } from "../../ui/MoreMenu";
import { EmptyState, PageHeader, Panel, RowsSkeleton } from "../../ui/Panel";
import { Secret } from "../../ui/Secret";

type Line = Api["PhoneLine"];

const useLines = () =>
  useQuery({
    ...polled("phone-lines"),
    queryFn: async ({ signal }) => (await api.get("/phone-lines", { signal })).items,
  });

// PhoneLinesPage manages the connections to phone providers.
export function PhoneLinesPage() {
  const isMaster = useIsMaster();
  const lines = useLines();
  const userName = useUserName();
  const [editing, setEditing] = useState<Line>();
  const [deleting, setDeleting] = useState("");
  const [saved, setSaved] = useState<Line>();
  return (
    <Stack maw={960}>
      <PageHeader
        title={i18n.t("Phone lines")}
        actions={
          isMaster && (
            <Button
              leftSection={<Icon name="plus" />}
              onClick={() => setEditing({ name: "", provider: "generic", agents: [] })}
            >
              {i18n.t("New phone line")}
            </Button>
          )
        }
      />
      <HeadOfficeNotice />
      <ErrorAlert error={lines.error} />
      {lines.isPending && <RowsSkeleton />}
      {lines.data?.length === 0 && (
        <EmptyState
          icon="phone"
          title={i18n.t("No phone lines yet")}
          hint={i18n.t("Connect a phone system to identify callers and log calls")}
        />
      )}
      {lines.data?.map((line) => (
        <Panel
          key={line.name}
          title={line.name}
          note={line.site || i18n.t("Head office")}
          actions={
            isMaster && (
              <MoreMenu name={line.name}>
                <Menu.Item onClick={() => setEditing(line)}>{i18n.t("Edit")}</Menu.Item>
                <Menu.Item onClick={() => setDeleting(line.name)}>{i18n.t("Delete")}</Menu.Item>
              </MoreMenu>
            )
          }
        >
          <Code style={{ overflowWrap: "anywhere" }}>
            POST {line.public_url}/phone/{line.name}
          </Code>
          <Text size="sm" mt="xs">
            {line.agents?.map((agent) => userName(agent)).join(", ")}
          </Text>
        </Panel>
      ))}
      {editing && <LineDialog initial={editing} onSaved={setSaved} onClose={() => setEditing(undefined)} />}
      {saved?.secret && !editing && (
        <FormDialog title={saved.name} onClose={() => setSaved(undefined)}>
          <Secret
            label={i18n.t("Signing secret")}
            value={saved.secret}
            hint={i18n.t(
              "The phone system signs its events with this secret. Copy it now. It will not be shown again.",
            )}
          />
        </FormDialog>
      )}
      {deleting && (
        <ActionDialog
          title={i18n.t("Delete {name}", { name: deleting })}
          label={i18n.t("Delete")}
          action={() => api.delete("/phone-lines/{name}", { path: { name: deleting } }).then(refreshPolled)}
          onClose={() => setDeleting("")}
        >
          {i18n.t("The records that it created are kept.")}
        </ActionDialog>
      )}
    </Stack>
  );
}

function LineDialog({
  initial,
  onSaved,
  onClose,
}: {
  initial: Line;
  onSaved: (line: Line) => void;
  onClose: () => void;
}) {
  const [line, setLine] = useState(initial);
  const [isNew, isTwilio] = [!initial.name, line.provider === "twilio"];
  const lines = useLines().data ?? [];
  const sites = useSites().data ?? [];
  const users = useUsers().data?.items.filter((u) => u.active) ?? [];
  const queues =
    useQuery({
      queryKey: ["list", "queue", "phone"],
      queryFn: () => fetchPage("queue", { fields: "name", limit: 200 }),
    }).data?.items ?? [];
  const bind = (name: Exclude<keyof Line, "agents">) => ({
    value: line[name] ?? "",
    onChange: (e: { currentTarget: { value: string } }) => setLine({ ...line, [name]: e.currentTarget.value }),
  });
  const save = async () => {
    if (isNew && lines.some((l) => l.name === line.name)) throw new Error(i18n.t("This item already exists."));
    onSaved(await api.post("/phone-lines", { body: line }));
    await refreshPolled();
  };
  return (
    <ActionDialog
      title={initial.name || i18n.t("New phone line")}
      label={i18n.t("Save")}
      action={save}
      onClose={onClose}
    >
      {isNew && (
        <>
          <TextInput
            label={i18n.t("Name")}
            description={i18n.t("Lowercase letters, digits, and hyphens. It cannot be changed later.")}
            required
            data-autofocus
            {...bind("name")}
          />
          <NativeSelect
            label={i18n.t("Provider")}
            data={[
              { value: "generic", label: i18n.t("Any phone system (signed JSON)") },
              { value: "twilio", label: "Twilio" },
            ]}
            {...bind("provider")}
          />
          <NativeSelect
            label={i18n.t("Site")}
            data={[{ value: "", label: i18n.t("Head office") }, ...sites.map((s) => s.name)]}
            {...bind("site")}
          />
        </>
      )}
      <MultiSelect
        label={i18n.t("Agents")}
        withAsterisk
        searchable
        data={users.map((u) => ({ value: String(u.email), label: String(u.name) }))}
        value={line.agents ?? []}
        onChange={(agents) => setLine({ ...line, agents })}
      />
      <NativeSelect
        label={i18n.t("Assign missed calls to")}
        data={[{ value: "", label: i18n.t("Agents") }, ...queues.map((q) => ({ value: q.id, label: String(q.name) }))]}
        {...bind("queue")}
      />
      {isTwilio && (
        <TextInput
          label={i18n.t("Public URL of the node")}
          type="url"
          placeholder="https://crm.example.com"
          {...bind("public_url")}
        />
      )}
      {(isTwilio || !isNew) && (
        <TextInput
          label={isTwilio ? "Auth Token" : i18n.t("Signing secret")}
          description={!isNew && i18n.t("Leave this empty to keep the current secret.")}
          type="password"
          autoComplete="new-password"
          required={isNew}
          {...bind("secret")}
        />
      )}
      <TextInput
        label={isTwilio ? "Account SID" : i18n.t("Dial URL")}
        description={i18n.t("Lets agents start a call by clicking a phone number.")}
        {...bind(isTwilio ? "account_sid" : "dial_url")}
      />
      <TextInput label={i18n.t("Caller ID")} type="tel" {...bind("number")} />
    </ActionDialog>
  );
}
