import { i18n } from "@lingui/core";
import { Accordion, Alert, Anchor, Group, Loader, Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { page } from "../../api/client";
import { useSchema } from "../../api/hooks";
import type { Entity, Field } from "../../api/types";
import { AllOf } from "./AllOf";
import { Records } from "./Records";

interface Relation {
  entity: Entity;
  field: Field;
}

const ownPlace = new Set(["file", "file_part"]); // on the page

// relationsOf are the ways in which records of other entities belong to one of this entity.
export function relationsOf(entities: Entity[], name: string): Relation[] {
  return entities
    .filter((entity) => !entity.system && !ownPlace.has(entity.name))
    .flatMap((entity) =>
      entity.fields
        .filter((f) => f.kind === "link" && f.target === name && !f.retired && f.name !== "owner")
        .map((field) => ({ entity, field })),
    )
    .sort((a, b) => Number(b.entity.parent === name) - Number(a.entity.parent === name));
}

// Related lists what belongs to a record. A list is read when it is opened.
export function Related({ entity, id, title, but }: { entity: Entity; id: string; title: string; but: Set<string> }) {
  const relations = relationsOf(useSchema().data?.entities ?? [], entity.name).filter((r) => !but.has(r.entity.name));
  if (relations.length === 0) return <Text size="sm">{i18n.t("Nothing belongs to this.")}</Text>;
  return (
    <Accordion multiple order={3} chevronPosition="left" variant="filled">
      {relations.map(({ entity: other, field }) => {
        const twice = relations.filter((r) => r.entity === other).length > 1;
        return (
          <Accordion.Item key={`${other.name}.${field.name}`} value={`${other.name}.${field.name}`}>
            <Accordion.Control>{twice ? `${other.plural} (${field.label})` : other.plural}</Accordion.Control>
            <Accordion.Panel>
              <Belonging entity={other} field={field} id={id} title={title} />
            </Accordion.Panel>
          </Accordion.Item>
        );
      })}
    </Accordion>
  );
}

function Belonging({ entity, field, id, title }: Relation & { id: string; title: string }) {
  const list = useQuery({
    queryKey: ["list", entity.name, "of", field.name, id],
    queryFn: ({ signal }) => page(entity.name, { filter: `${field.name} == "${id}"`, limit: 20, expand: "*" }, signal),
  });
  if (list.error) return <Alert color="red">{list.error.message}</Alert>;
  if (!list.data) return <Loader size="sm" aria-label={i18n.t("Loading")} />;
  const fields = (entity.shown.list ?? []).filter((name) => name !== field.name && name !== "owner").slice(0, 4);
  return (
    <>
      <Records entity={entity.name} items={list.data.items} fields={fields} />
      <Group justify="space-between" mt="xs">
        <Text size="sm" c="dimmed">
          {list.data.items.length === 0 && i18n.t("None")}
          {list.data.next && (
            <AllOf entity={entity.name} by={field.name} id={id}>
              {i18n.t("There are more.")}
            </AllOf>
          )}
        </Text>
        <Anchor
          component={Link}
          size="sm"
          to="/$entity/new"
          params={{ entity: entity.name } as never}
          search={{ [field.name]: { id, title } } as never}
          aria-label={i18n.t("New: {what}", { what: entity.label })}
        >
          {i18n.t("New")}
        </Anchor>
      </Group>
    </>
  );
}
