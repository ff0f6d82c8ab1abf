import { i18n } from "@lingui/core";
import { Badge, Button, Group, Skeleton, Stack, Table, Tabs, Text } from "@mantine/core";
import { useParams } from "@tanstack/react-router";
import { Suspense, useState } from "react";
import { useEntity, useRawSchema } from "../../api/hooks";
import type { Entity, Field } from "../../api/types";
import { firstCustomId } from "../../shell/menu";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { HeadOfficeNotice, useIsMaster } from "../../ui/HeadOffice";
import { lazy } from "../../ui/lazy";
import { AnchorLink, ButtonLink } from "../../ui/links";
import { PageHeader } from "../../ui/Panel";
import { kindLabel, propertyLabel } from "./labels";
import { useSchemaProposal } from "./Review";
import { TranslationsEditor } from "./Translations";

const FieldForm = lazy(() => import("./FieldForm").then((m) => ({ default: m.FieldForm })));
const LayoutEditor = lazy(() => import("./Layout").then((m) => ({ default: m.LayoutEditor })));

// EntityPage edits an entity's fields, layout and labels.
export function EntityPage() {
  const { entity: name } = useParams({ from: "/administration/admin/entities/$entity" });
  const rawSchema = useRawSchema();
  const localized = useEntity(name);
  const entity = rawSchema.data?.entities.find((e) => e.name === name);
  if (rawSchema.data && !entity) {
    return <ErrorAlert error={i18n.t("Object {name} not found.", { name })} />;
  }
  if (!entity || !localized) return <Skeleton height={240} aria-label={i18n.t("Loading")} />;
  return <EntityEditor key={name} entity={entity} localized={localized} />;
}

function EntityEditor({ entity, localized }: { entity: Entity; localized: Entity }) {
  const editable = useIsMaster() ?? false;
  const { propose, formError, review } = useSchemaProposal();
  return (
    <Stack maw={1100}>
      <AnchorLink to="/admin/entities" size="sm">
        {i18n.t("Objects")}
      </AnchorLink>
      <PageHeader
        title={localized.plural}
        actions={
          <>
            {!entity.retired && (
              <ButtonLink to="/$entity" params={{ entity: entity.name }} variant="default">
                {i18n.t("View records")}
              </ButtonLink>
            )}
            {editable && entity.id >= firstCustomId && (
              <Button
                variant="default"
                onClick={() => propose({ name: entity.name, retired: !entity.retired }, () => {})}
              >
                {entity.retired ? i18n.t("Reactivate") : i18n.t("Deactivate")}
              </Button>
            )}
          </>
        }
      />
      <HeadOfficeNotice />
      <ErrorAlert error={formError?.text} />
      <Tabs defaultValue="fields" keepMounted={false}>
        <Tabs.List>
          <Tabs.Tab value="fields">{i18n.t("Fields")}</Tabs.Tab>
          <Tabs.Tab value="layout">{i18n.t("Layout")}</Tabs.Tab>
          <Tabs.Tab value="languages">{i18n.t("Labels and translations")}</Tabs.Tab>
        </Tabs.List>
        <Tabs.Panel value="fields" pt="md">
          <FieldsTab entity={entity} localized={localized} editable={editable} />
        </Tabs.Panel>
        <Tabs.Panel value="layout" pt="md">
          <Suspense>
            <LayoutEditor
              key={JSON.stringify(entity.effective_layout)}
              entity={entity}
              localized={localized}
              editable={editable}
            />
          </Suspense>
        </Tabs.Panel>
        <Tabs.Panel value="languages" pt="md">
          <TranslationsEditor entity={entity} editable={editable} />
        </Tabs.Panel>
      </Tabs>
      {review}
    </Stack>
  );
}

function FieldsTab({ entity, localized, editable }: { entity: Entity; localized: Entity; editable: boolean }) {
  const [editing, setEditing] = useState<Field | "new">();
  const { propose, formError, review } = useSchemaProposal();
  const localizedFields = new Map(localized.fields.map((f) => [f.name, f]));
  const flags = ["required", "unique", "search", "indexed"] as const;
  return (
    <Stack>
      {editable && (
        <Button style={{ alignSelf: "flex-start" }} onClick={() => setEditing("new")}>
          {i18n.t("New field")}
        </Button>
      )}
      <ErrorAlert error={formError?.text} />
      <Table.ScrollContainer minWidth={640} scrollAreaProps={{ viewportProps: { tabIndex: 0 } }}>
        <Table verticalSpacing="xs" aria-label={i18n.t("Fields")}>
          <Table.Thead>
            <Table.Tr>
              <Table.Th>{i18n.t("Name")}</Table.Th>
              <Table.Th>{i18n.t("Type")}</Table.Th>
              <Table.Th>{i18n.t("Properties")}</Table.Th>
              {editable && <Table.Td />}
            </Table.Tr>
          </Table.Thead>
          <Table.Tbody>
            {entity.fields.map((field) => {
              const localizedField = localizedFields.get(field.name) ?? field;
              return (
                <Table.Tr key={field.name}>
                  <Table.Th scope="row">
                    {localizedField.label}
                    <Text size="xs" fw={400}>
                      {field.name}
                    </Text>
                  </Table.Th>
                  <Table.Td>
                    {kindLabel(field.kind)}
                    <Group gap={4}>
                      {localizedField.options?.slice(0, 8).map((o) => (
                        <Badge key={o.value} size="sm" variant="light" color={o.color || "gray"} tt="none">
                          {o.label}
                        </Badge>
                      ))}
                    </Group>
                  </Table.Td>
                  <Table.Td>
                    {[
                      field.retired && i18n.t("inactive"),
                      field.series && i18n.t("auto-number {series}-…", { series: field.series }),
                      ...flags.map((t) => field[t] && propertyLabel(t).toLocaleLowerCase(i18n.locale)),
                    ]
                      .filter(Boolean)
                      .join(", ")}
                  </Table.Td>
                  {editable && (
                    <Table.Td>
                      <Group gap={4} wrap="nowrap" justify="flex-end">
                        {!field.retired && (
                          <Button
                            size="compact-sm"
                            variant="subtle"
                            aria-label={i18n.t("Edit {field}", { field: localizedField.label })}
                            onClick={() => setEditing(field)}
                          >
                            {i18n.t("Edit")}
                          </Button>
                        )}
                        <Button
                          size="compact-sm"
                          variant="subtle"
                          aria-label={`${field.retired ? i18n.t("Reactivate") : i18n.t("Deactivate")}: ${localizedField.label}`}
                          onClick={() =>
                            propose(
                              { name: entity.name, fields: [{ name: field.name, retired: !field.retired }] },
                              () => {},
                            )
                          }
                        >
                          {field.retired ? i18n.t("Reactivate") : i18n.t("Deactivate")}
                        </Button>
                      </Group>
                    </Table.Td>
                  )}
                </Table.Tr>
              );
            })}
          </Table.Tbody>
        </Table>
      </Table.ScrollContainer>
      {editing && (
        <Suspense>
          <FieldForm
            entity={entity}
            field={editing === "new" ? undefined : editing}
            onClose={() => setEditing(undefined)}
          />
        </Suspense>
      )}
      {review}
    </Stack>
  );
}
