import { i18n } from "@lingui/core";
import { Alert, List, Loader, Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { api } from "../api/client";
import { useHasPrivilege } from "../api/currentUser";
import { useEntity } from "../api/hooks";
import type { Api } from "../api/types";
import { ErrorAlert } from "./ErrorAlert";
import { ActionDialog } from "./form/ActionDialog";
import { numberLocale } from "./format";

type Dependent = Api["Dependent"];

// Dependents lists what uses the named field, option or record, or else the selected records.
export function Dependents({ name, items }: { name?: string; items: Dependent[] }) {
  if (items.length === 0) return null;
  return (
    <Alert
      color="orange"
      mt="xs"
      role="status"
      title={name ? i18n.t("{name} is used by", { name }) : i18n.t("The selected records are used by")}
    >
      <List size="sm">
        {items.map((item) => (
          <DependentItem key={JSON.stringify(item)} item={item} />
        ))}
      </List>
    </Alert>
  );
}

function DependentItem({ item }: { item: Dependent }) {
  const entity = useEntity(item.entity);
  if (item.records) {
    const field = entity?.fields.find((f) => f.name === item.name)?.label ?? item.name;
    return (
      <List.Item>{`${entity?.plural ?? item.label} (${field}): ${item.records.toLocaleString(numberLocale())}`}</List.Item>
    );
  }
  const labelsOutsideSchema: Record<string, string> = {
    workflow: i18n.t("Workflow"),
    plugin: i18n.t("Plug-in"),
    mailbox: i18n.t("Mailbox"),
    phone_line: i18n.t("Phone line"),
    analytics_model: i18n.t("Model"),
  };
  return (
    <List.Item>
      {entity?.label ?? labelsOutsideSchema[item.entity] ?? item.label}: {item.name}
      {item.uses.option && ` (${item.uses.option})`}
    </List.Item>
  );
}

interface Target {
  entity: string;
  record: string;
  name: string;
}

// RecordDependents shows an administrator what uses a record. exceptOwned omits the counts of a user's own records.
export function RecordDependents({ entity, record, name, exceptOwned }: Target & { exceptOwned?: boolean }) {
  const { data, error, isLoading } = useQuery({
    queryKey: ["dependents", entity, record],
    queryFn: ({ signal }) => api.get("/schema/dependents", { query: { entity, record }, signal }),
    enabled: useHasPrivilege("administer"),
    gcTime: 0,
  });
  if (error) return <ErrorAlert error={error} />;
  if (isLoading) return <Loader size="xs" />;
  // The owner of a user is their manager.
  const isOwned = (item: Dependent) => item.records && item.name === "owner" && item.entity !== "user";
  const items = (data?.items ?? []).filter((item) => !(exceptOwned && isOwned(item)));
  return <Dependents name={name} items={items} />;
}

// DeleteDialog asks before deleting a record that settings can use, such as a queue.
export function DeleteDialog({
  action,
  onClose,
  ...target
}: Target & { action: () => Promise<unknown>; onClose: () => void }) {
  return (
    <ActionDialog
      title={i18n.t("Delete {name}", { name: target.name })}
      label={i18n.t("Delete")}
      color="red"
      action={action}
      onClose={onClose}
    >
      <Text size="sm">{i18n.t("You can undo this. Deleted records stay in the recycle bin for 60 days.")}</Text>
      <RecordDependents {...target} />
    </ActionDialog>
  );
}
