import { i18n } from "@lingui/core";
import { Alert, Anchor, Badge, Button, Group, Skeleton, Stack, Table, Tabs, Text, Title } from "@mantine/core";
import { Link, useParams } from "@tanstack/react-router";
import { useState } from "react";
import { useDefinitions, useEntity } from "../../api/hooks";
import type { Entity, Field } from "../../api/types";
import { firstOwn } from "../../shell/areas";
import { HeadOffice, useHeadOffice } from "../../ui/HeadOffice";
import { FieldForm } from "./FieldForm";
import { Layout } from "./Layout";
import { useProposal } from "./Review";
import { Translations } from "./Translations";
import { kindLabel, memberLabel } from "./words";

// EntityPage shapes one kind of records.
export function EntityPage() {
  const { entity: name = "" } = useParams({ strict: false });
  const definitions = useDefinitions();
  const spoken = useEntity(name);
  const entity = definitions.data?.entities.find((e) => e.name === name);
  if (definitions.data && !entity) {
    return <Alert color="red">{i18n.t("There is nothing called {name} here.", { name })}</Alert>;
  }
  if (!entity || !spoken) return <Skeleton height={240} aria-label={i18n.t("Loading")} />;
  return <Shape key={name} entity={entity} spoken={spoken} />;
}

function Shape({ entity, spoken }: { entity: Entity; spoken: Entity }) {
  const changeable = useHeadOffice() ?? false;
  const { propose, fault, review } = useProposal();
  return (
    <Stack maw={1100}>
      <Anchor component={Link} to="/admin/entities" size="sm">
        {i18n.t("Kinds of records")}
      </Anchor>
      <Group justify="space-between">
        <Title order={1}>{spoken.plural}</Title>
        <Group gap="xs">
          {!entity.retired && (
            <Button component={Link} to={`/${entity.name}`} variant="default">
              {i18n.t("Open the list")}
            </Button>
          )}
          {changeable && entity.id >= firstOwn && (
            <Button
              variant="default"
              onClick={() => propose({ name: entity.name, retired: !entity.retired }, () => {})}
            >
              {entity.retired ? i18n.t("Bring back") : i18n.t("Take out of use")}
            </Button>
          )}
        </Group>
      </Group>
      <HeadOffice />
      {fault && (
        <Alert color="red" role="alert">
          {fault.text}
        </Alert>
      )}
      <Tabs defaultValue="fields" keepMounted={false}>
        <Tabs.List>
          <Tabs.Tab value="fields">{i18n.t("Fields")}</Tabs.Tab>
          <Tabs.Tab value="layout">{i18n.t("Layout")}</Tabs.Tab>
          <Tabs.Tab value="languages">{i18n.t("Names and languages")}</Tabs.Tab>
        </Tabs.List>
        <Tabs.Panel value="fields" pt="md">
          <Fields entity={entity} spoken={spoken} changeable={changeable} />
        </Tabs.Panel>
        <Tabs.Panel value="layout" pt="md">
          <Layout key={JSON.stringify(entity.shown)} entity={entity} spoken={spoken} changeable={changeable} />
        </Tabs.Panel>
        <Tabs.Panel value="languages" pt="md">
          <Translations entity={entity} changeable={changeable} />
        </Tabs.Panel>
      </Tabs>
      {review}
    </Stack>
  );
}

function Fields({ entity, spoken, changeable }: { entity: Entity; spoken: Entity; changeable: boolean }) {
  const [editing, setEditing] = useState<Field | "new">();
  const { propose, fault, review } = useProposal();
  const labels = new Map(spoken.fields.map((f) => [f.name, f]));
  const traits = ["required", "unique", "search", "indexed"] as const;
  return (
    <Stack>
      {changeable && (
        <Button style={{ alignSelf: "flex-start" }} onClick={() => setEditing("new")}>
          {i18n.t("New field")}
        </Button>
      )}
      {fault && (
        <Alert color="red" role="alert">
          {fault.text}
        </Alert>
      )}
      <Table.ScrollContainer minWidth={640} scrollAreaProps={{ viewportProps: { tabIndex: 0 } }}>
        <Table verticalSpacing="xs" aria-label={i18n.t("Fields")}>
          <Table.Thead>
            <Table.Tr>
              <Table.Th>{i18n.t("Name")}</Table.Th>
              <Table.Th>{i18n.t("Kind")}</Table.Th>
              <Table.Th>{i18n.t("What it does")}</Table.Th>
              {changeable && <Table.Td />}
            </Table.Tr>
          </Table.Thead>
          <Table.Tbody>
            {entity.fields.map((field) => {
              const said = labels.get(field.name) ?? field;
              return (
                <Table.Tr key={field.name}>
                  <Table.Th scope="row">
                    {said.label}
                    <Text size="xs" fw={400}>
                      {field.name}
                    </Text>
                  </Table.Th>
                  <Table.Td>
                    {kindLabel(field.kind)}
                    <Group gap={4}>
                      {said.options?.slice(0, 8).map((o) => (
                        <Badge key={o.value} size="sm" variant="light" color={o.color || "gray"} tt="none">
                          {o.label}
                        </Badge>
                      ))}
                    </Group>
                  </Table.Td>
                  <Table.Td>
                    {[
                      field.retired && i18n.t("out of use"),
                      field.series && i18n.t("numbered {series}-…", { series: field.series }),
                      ...traits.map((t) => field[t] && memberLabel(t).toLocaleLowerCase(i18n.locale)),
                    ]
                      .filter(Boolean)
                      .join(", ")}
                  </Table.Td>
                  {changeable && (
                    <Table.Td>
                      <Group gap={4} wrap="nowrap" justify="flex-end">
                        {!field.retired && (
                          <Button
                            size="compact-sm"
                            variant="subtle"
                            aria-label={i18n.t("Change {field}", { field: said.label })}
                            onClick={() => setEditing(field)}
                          >
                            {i18n.t("Change")}
                          </Button>
                        )}
                        <Button
                          size="compact-sm"
                          variant="subtle"
                          aria-label={`${field.retired ? i18n.t("Bring back") : i18n.t("Take out of use")}: ${said.label}`}
                          onClick={() =>
                            propose(
                              { name: entity.name, fields: [{ name: field.name, retired: !field.retired }] },
                              () => {},
                            )
                          }
                        >
                          {field.retired ? i18n.t("Bring back") : i18n.t("Take out of use")}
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
        <FieldForm
          entity={entity}
          field={editing === "new" ? undefined : editing}
          onClose={() => setEditing(undefined)}
        />
      )}
      {review}
    </Stack>
  );
}
