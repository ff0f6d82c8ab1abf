import { i18n } from "@lingui/core";
import { Accordion, Alert, Anchor, Group, Loader, Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { fetchPage } from "../../api/client";
import { useSchema } from "../../api/hooks";
import type { Entity, Field } from "../../api/types";
import { CompactRecordTable } from "./CompactRecordTable";
import { ViewAllLink } from "./ViewAllLink";

interface Relation {
  entity: Entity;
  field: Field;
}

const shownSeparately = new Set(["file", "file_part"]); // shown in their own section of the page

// relationsOf returns the link fields that refer to the named entity. The fields of its child entities
// come first.
export function relationsOf(entities: Entity[], name: string): Relation[] {
  return entities
    .filter((entity) => !entity.system && !shownSeparately.has(entity.name))
    .flatMap((entity) =>
      entity.fields
        .filter((f) => f.kind === "link" && f.target === name && !f.retired && f.name !== "owner")
        .map((field) => ({ entity, field })),
    )
    .sort((a, b) => Number(b.entity.parent === name) - Number(a.entity.parent === name));
}

// Related shows a record's related lists. Each list loads when it is expanded.
export function Related({
  entity,
  id,
  title,
  exclude,
}: {
  entity: Entity;
  id: string;
  title: string;
  exclude: Set<string>;
}) {
  const relations = relationsOf(useSchema().data?.entities ?? [], entity.name).filter(
    (r) => !exclude.has(r.entity.name),
  );
  if (relations.length === 0) return <Text size="sm">{i18n.t("No related records.")}</Text>;
  return (
    <Accordion multiple order={3} chevronPosition="left" variant="filled">
      {relations.map(({ entity: relatedEntity, field }) => {
        const hasMultipleLinks = relations.filter((r) => r.entity === relatedEntity).length > 1;
        return (
          <Accordion.Item key={`${relatedEntity.name}.${field.name}`} value={`${relatedEntity.name}.${field.name}`}>
            <Accordion.Control>
              {hasMultipleLinks ? `${relatedEntity.plural} (${field.label})` : relatedEntity.plural}
            </Accordion.Control>
            <Accordion.Panel>
              <RelatedList entity={relatedEntity} field={field} id={id} title={title} />
            </Accordion.Panel>
          </Accordion.Item>
        );
      })}
    </Accordion>
  );
}

function RelatedList({ entity, field, id, title }: Relation & { id: string; title: string }) {
  const list = useQuery({
    queryKey: ["list", entity.name, "of", field.name, id],
    queryFn: ({ signal }) =>
      fetchPage(entity.name, { filter: `${field.name} == "${id}"`, limit: 20, expand: "*" }, signal),
  });
  if (list.error) return <Alert color="red">{list.error.message}</Alert>;
  if (!list.data) return <Loader size="sm" aria-label={i18n.t("Loading")} />;
  const fields = (entity.effective_layout.list ?? [])
    .filter((name) => name !== field.name && name !== "owner")
    .slice(0, 4);
  return (
    <>
      <CompactRecordTable entity={entity.name} items={list.data.items} fields={fields} />
      <Group justify="space-between" mt="xs">
        <Text size="sm" c="dimmed">
          {list.data.items.length === 0 && i18n.t("None")}
          {list.data.next && (
            <ViewAllLink entity={entity.name} linkField={field.name} id={id}>
              {i18n.t("View all")}
            </ViewAllLink>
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
