import { i18n } from "@lingui/core";
import { Badge, Button, FileButton, Group, Stack, Table, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { api } from "../../api/client";
import { queryClient, useEntity } from "../../api/hooks";
import { installedPluginsKey, type Plugin, useInstalledPlugins } from "../../api/plugins";
import type { Api } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { HeadOfficeNotice, useIsMaster } from "../../ui/HeadOffice";
import { Icon } from "../../ui/Icon";
import { EmptyState, PageHeader, Panel, RowsSkeleton } from "../../ui/Panel";

const refresh = () => queryClient.invalidateQueries({ queryKey: installedPluginsKey });

// PluginsPage lists, installs, disables and removes plug-ins.
export function PluginsPage() {
  const plugins = useInstalledPlugins(0);
  const isMaster = useIsMaster();
  const inspect = useMutation({
    mutationFn: (file: File) => api.post("/plugins", { body: file, query: { dry_run: true } }),
  });
  const replaced = plugins.data?.find((p) => p.name === inspect.data?.name);
  const chooseFile = (
    // The key resets the input, so that the same file can be chosen again.
    <FileButton key={inspect.submittedAt} accept=".zip" onChange={(file) => file && inspect.mutate(file)}>
      {(props) => (
        <Button {...props} disabled={!isMaster} loading={inspect.isPending} leftSection={<Icon name="upload" />}>
          {i18n.t("Install from file…")}
        </Button>
      )}
    </FileButton>
  );
  return (
    <Stack maw={860}>
      <PageHeader title={i18n.t("Plug-ins")} actions={chooseFile} />
      <HeadOfficeNotice />
      <ErrorAlert error={inspect.error ?? plugins.error} />
      {plugins.isPending && <RowsSkeleton />}
      {plugins.data?.length === 0 && (
        <EmptyState
          icon="box"
          title={i18n.t("No plug-ins yet")}
          hint={i18n.t("Create a package with “tradepost plugin build”, and install it here.")}
        />
      )}
      {plugins.data?.map((plugin) => (
        <PluginCard key={plugin.name} plugin={plugin} readOnly={!isMaster} />
      ))}
      {inspect.isSuccess && (
        <ActionDialog
          title={`${inspect.data.name} ${inspect.data.version}`}
          label={i18n.t("Install")}
          action={() => api.post("/plugins", { body: inspect.variables }).then(refresh)}
          onClose={inspect.reset}
        >
          <Details plugin={inspect.data} />
          {replaced && <Text>{i18n.t("This replaces version {version}.", { version: replaced.version })}</Text>}
        </ActionDialog>
      )}
    </Stack>
  );
}

function PluginCard({ plugin, readOnly }: { plugin: Plugin; readOnly: boolean }) {
  const [removing, setRemoving] = useState(false);
  const toggle = useMutation({
    mutationFn: () => api.patch("/plugins/{name}", { path: { name: plugin.name }, body: { enabled: !plugin.enabled } }),
    onSuccess: refresh,
  });
  const status = (
    <Badge color={plugin.enabled ? "teal.9" : "gray.7"} tt="none">
      {plugin.enabled ? i18n.t("Enabled") : i18n.t("Disabled")}
    </Badge>
  );
  return (
    <Panel title={plugin.name} note={plugin.version} actions={status}>
      <Stack gap="xs">
        <Details plugin={plugin} />
        <ErrorAlert error={plugin.last_error} title={i18n.t("Last failure on this server")} />
        <ErrorAlert error={toggle.error} />
        <Group gap="xs">
          <Button
            size="xs"
            variant="default"
            disabled={readOnly}
            loading={toggle.isPending}
            onClick={() => toggle.mutate()}
          >
            {plugin.enabled ? i18n.t("Disable") : i18n.t("Enable")}
          </Button>
          <Button size="xs" variant="default" disabled={readOnly} onClick={() => setRemoving(true)}>
            {i18n.t("Remove")}
          </Button>
        </Group>
      </Stack>
      {removing && (
        <ActionDialog
          title={plugin.name}
          label={i18n.t("Remove")}
          action={() => api.delete("/plugins/{name}", { path: { name: plugin.name } }).then(refresh)}
          onClose={() => setRemoving(false)}
        >
          <Text>{i18n.t("The plug-in stops running. Its objects, fields, and records are kept.")}</Text>
        </ActionDialog>
      )}
    </Panel>
  );
}

const Details = ({ plugin }: { plugin: Plugin }) => (
  <>
    <Text size="sm">{plugin.description}</Text>
    <Table layout="fixed" style={{ overflowWrap: "anywhere" }}>
      <Table.Thead>
        <Table.Tr>
          <Table.Th>{i18n.t("Object")}</Table.Th>
          <Table.Th>{i18n.t("Can read")}</Table.Th>
          <Table.Th>{i18n.t("Can change")}</Table.Th>
          <Table.Th>{i18n.t("Features")}</Table.Th>
        </Table.Tr>
      </Table.Thead>
      <Table.Tbody>
        {Object.entries(plugin.permissions ?? {}).map(([name, permission]) => (
          <EntityRow key={name} plugin={plugin} name={name} {...permission} />
        ))}
      </Table.Tbody>
    </Table>
  </>
);

function EntityRow({
  plugin,
  name,
  read = [],
  write = [],
  create,
}: { plugin: Plugin; name: string } & Api["PluginPermission"]) {
  const entity = useEntity(name);
  const labels = (fields: string[]) =>
    fields.map((field) => entity?.fields.find((f) => f.name === field)?.label ?? field).join(", ") || "–";
  const features = [
    plugin.hooks?.some((h) => h.entity === name) && i18n.t("Runs before saving"),
    create && i18n.t("Creates records"),
    ...[...plugin.actions, ...plugin.panels].filter((f) => f.entity === name).map((f) => f.label),
  ];
  return (
    <Table.Tr>
      <Table.Td>{entity?.label ?? name}</Table.Td>
      <Table.Td>{labels([...read, ...write])}</Table.Td>
      <Table.Td>{labels(write)}</Table.Td>
      <Table.Td>{features.filter(Boolean).join(", ") || "–"}</Table.Td>
    </Table.Tr>
  );
}
