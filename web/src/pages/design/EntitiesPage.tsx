import { i18n } from "@lingui/core";
import { Badge, Button, Modal, Select, Stack, Table, Text, TextInput, Title } from "@mantine/core";
import { useNavigate } from "@tanstack/react-router";
import { useState } from "react";
import { queryClient, useRawSchema, useSchema } from "../../api/hooks";
import type { Entity } from "../../api/types";
import { firstCustomId } from "../../shell/menu";
import { HeadOfficeNotice, useIsMaster } from "../../ui/HeadOffice";
import { AnchorLink } from "../../ui/links";
import { PageHeader } from "../../ui/Panel";
import { FormButtons } from "./FormButtons";
import { scopeLabel, toApiName } from "./labels";
import { useSchemaProposal } from "./Review";

// EntitiesPage lists the built-in and custom entities.
export function EntitiesPage() {
  const schema = useSchema();
  const editable = useIsMaster();
  const [creating, setCreating] = useState(false);
  const collator = new Intl.Collator(i18n.locale);
  const entities = (schema.data?.entities ?? [])
    .filter((e) => !e.system)
    .sort((a, b) => collator.compare(a.label, b.label));
  return (
    <Stack maw={1000}>
      <PageHeader
        title={i18n.t("Objects")}
        actions={editable && <Button onClick={() => setCreating(true)}>{i18n.t("New object")}</Button>}
      />
      <HeadOfficeNotice />
      <EntityTable title={i18n.t("Custom objects")} entities={entities.filter((e) => e.id >= firstCustomId)} />
      <EntityTable title={i18n.t("Standard objects")} entities={entities.filter((e) => e.id < firstCustomId)} />
      {creating && <NewEntityDialog onClose={() => setCreating(false)} />}
    </Stack>
  );
}

function EntityTable({ title, entities }: { title: string; entities: Entity[] }) {
  if (entities.length === 0) return null;
  return (
    <section aria-label={title}>
      <Title order={2} size="h4" mb="xs">
        {title}
      </Title>
      <Table>
        <Table.Thead>
          <Table.Tr>
            <Table.Th>{i18n.t("Name")}</Table.Th>
            <Table.Th visibleFrom="sm">{i18n.t("API name")}</Table.Th>
            <Table.Th visibleFrom="sm">{i18n.t("Scope")}</Table.Th>
            <Table.Th ta="right">{i18n.t("Fields")}</Table.Th>
          </Table.Tr>
        </Table.Thead>
        <Table.Tbody>
          {entities.map((e) => (
            <Table.Tr key={e.name}>
              <Table.Td>
                <AnchorLink to="/admin/entities/$entity" params={{ entity: e.name }}>
                  {e.plural}
                </AnchorLink>{" "}
                {e.retired && (
                  <Badge color="gray" variant="light" tt="none">
                    {i18n.t("Inactive")}
                  </Badge>
                )}
              </Table.Td>
              <Table.Td visibleFrom="sm">{e.name}</Table.Td>
              <Table.Td visibleFrom="sm">{scopeLabel(e.scope)}</Table.Td>
              <Table.Td ta="right">{e.fields.filter((f) => !f.retired).length}</Table.Td>
            </Table.Tr>
          ))}
        </Table.Tbody>
      </Table>
    </section>
  );
}

const noParent = "-";

function NewEntityDialog({ onClose }: { onClose: () => void }) {
  const navigate = useNavigate();
  const rawSchema = useRawSchema();
  const localizedSchema = useSchema();
  const { propose, formError, busy, review } = useSchemaProposal();
  const [label, setLabel] = useState("");
  const [plural, setPlural] = useState("");
  const [customApiName, setCustomApiName] = useState<string>();
  const [parent, setParent] = useState<string | null>("account");
  const [scope, setScope] = useState<Entity["scope"]>("territory");
  const name = customApiName ?? toApiName(label);
  const nameTaken = rawSchema.data?.entities.some((e) => e.name === name);
  const errorFor = (property: string) =>
    formError && (formError.property === property || formError.property === "") ? formError.text : undefined;
  const openEntity = async () => {
    for (const queryKey of [["list", "permission"], ["session"]]) queryClient.invalidateQueries({ queryKey });
    await navigate({ to: "/admin/entities/$entity", params: { entity: name } });
  };
  const save = () => {
    const nameField = { name: "name", required: true, search: true };
    const shared = scope !== "territory" || parent === noParent || parent === null;
    propose(
      {
        name,
        label,
        scope,
        ...(plural ? { plural } : {}),
        ...(shared ? { home: "shared" } : {}),
        fields: shared ? [nameField] : [nameField, { name: parent, kind: "link", target: parent }],
      },
      openEntity,
    );
  };
  return (
    <Modal opened onClose={onClose} title={i18n.t("New object")}>
      <form
        onSubmit={(e) => {
          e.preventDefault();
          if (label && name && !nameTaken) save();
        }}
      >
        <Stack>
          <TextInput
            label={i18n.t("Singular label")}
            placeholder={i18n.t("Machine")}
            value={label}
            onChange={(e) => setLabel(e.currentTarget.value)}
            error={formError?.property === "label" && formError.text}
            maxLength={60}
            required
            data-autofocus
          />
          <TextInput
            label={i18n.t("Plural label")}
            placeholder={i18n.t("Machines")}
            value={plural}
            onChange={(e) => setPlural(e.currentTarget.value)}
            error={formError?.property === "plural" && formError.text}
            maxLength={60}
          />
          <TextInput
            label={i18n.t("API name")}
            description={i18n.t("Use lowercase letters, digits, and underscores. This cannot be changed later.")}
            value={name}
            onChange={(e) => setCustomApiName(e.currentTarget.value)}
            error={nameTaken ? i18n.t("An object with this name already exists.") : errorFor("name")}
            required
          />
          <Select
            label={i18n.t("Scope")}
            description={i18n.t("Determines where records can be changed.")}
            data={(["territory", "site", "company"] as const).map((value) => ({ value, label: scopeLabel(value) }))}
            value={scope}
            onChange={(value) => setScope(value as Entity["scope"])}
            allowDeselect={false}
          />
          <Select
            disabled={scope !== "territory"}
            label={i18n.t("Parent object")}
            description={i18n.t(
              "Records sync to the same branches as their parent. This cannot be changed once records exist.",
            )}
            data={[
              ...(localizedSchema.data?.entities ?? [])
                .filter((e) => e.home === "root" && !e.system && !e.owned && !e.retired)
                .map((e) => ({ value: e.name, label: e.label })),
              { value: noParent, label: i18n.t("None (sync to all branches)") },
            ]}
            value={scope === "territory" ? parent : noParent}
            onChange={setParent}
            allowDeselect={false}
            searchable
          />
          {scope === "territory" && (
            <Text size="sm">
              {i18n.t(
                "The sales and service roles can create and edit the records. You can change this under Roles and permissions.",
              )}
            </Text>
          )}
          <FormButtons busy={busy} onClose={onClose} />
        </Stack>
      </form>
      {review}
    </Modal>
  );
}
