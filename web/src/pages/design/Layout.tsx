import { i18n } from "@lingui/core";
import { ActionIcon, Alert, Button, Group, Paper, Stack, Table, Text, TextInput, Title } from "@mantine/core";
import { useState } from "react";
import { useRecords } from "../../api/lists";
import type { Entity, Item } from "../../api/types";
import { Value } from "../../ui/Value";
import { Arrange } from "./Arrange";
import type { Part } from "./arrange";
import css from "./design.module.css";
import { useProposal } from "./Review";

const hidden = "hidden";

// Layout says which fields lists and pages show, and where, beside a record as it would look.
export function Layout({ entity, spoken, changeable }: { entity: Entity; spoken: Entity; changeable: boolean }) {
  const { propose, fault, busy, review } = useProposal();
  const fields = new Map(spoken.fields.map((f) => [f.name, f]));
  const labels = new Map(spoken.fields.map((f) => [f.name, f.label]));
  const usable = entity.fields.filter((f) => !f.retired).map((f) => f.name);
  const [page, setPage] = useState<Part[]>(() => [
    ...(entity.shown.page ?? []).map((s, i) => ({ key: `section ${i}`, label: s.label, names: s.fields ?? [] })),
    { key: hidden, label: i18n.t("Not shown"), names: entity.shown.hidden ?? [] },
  ]);
  const columns = (entity.shown.list ?? []).filter((name) => labels.has(name));
  const [list, setList] = useState<Part[]>(() => [
    { key: "list", label: i18n.t("Shown in lists"), names: columns },
    { key: hidden, label: i18n.t("Not shown"), names: usable.filter((n) => !columns.includes(n)) },
  ]);
  const sections = page.filter((p) => p.key !== hidden);
  const rename = (part: Part, label: string) => setPage(page.map((p) => (p.key === part.key ? { ...p, label } : p)));
  const save = (layout: unknown) => propose({ name: entity.name, layout }, () => {});
  const records = useRecords({ entity: entity.name, filter: "", sort: "-id", fields: "" }, !entity.retired, 3);
  const items = records.data?.pages.flatMap((p) => p.items).slice(0, 3) ?? [];
  return (
    <Stack>
      {fault && (
        <Alert color="red" role="alert">
          {fault.text}
        </Alert>
      )}
      <div className={css.columns}>
        <Stack gap="sm">
          <Title order={2} size="h4">
            {i18n.t("Page of a record")}
          </Title>
          <Arrange
            parts={page}
            onParts={setPage}
            labels={labels}
            fixed={!changeable}
            head={(part) =>
              part.key !== hidden &&
              changeable && (
                <Group gap={4} wrap="nowrap">
                  <TextInput
                    size="xs"
                    flex={1}
                    aria-label={i18n.t("Name of the group")}
                    value={part.label}
                    onChange={(e) => rename(part, e.currentTarget.value)}
                  />
                  {part.names.length === 0 && (
                    <ActionIcon
                      variant="subtle"
                      color="gray"
                      aria-label={i18n.t("Take {group} out", { group: part.label })}
                      onClick={() => setPage(page.filter((p) => p !== part))}
                    >
                      ✕
                    </ActionIcon>
                  )}
                </Group>
              )
            }
          />
          {changeable && (
            <Button
              variant="light"
              size="xs"
              style={{ alignSelf: "flex-start" }}
              onClick={() =>
                setPage([
                  ...sections,
                  { key: `section ${Date.now()}`, label: i18n.t("New group"), names: [] },
                  ...page.filter((p) => p.key === hidden),
                ])
              }
            >
              {i18n.t("Add a group")}
            </Button>
          )}
          <Title order={2} size="h4">
            {i18n.t("Lists")}
          </Title>
          <Arrange parts={list} onParts={setList} labels={labels} fixed={!changeable} />
        </Stack>
        <Stack gap="sm" component="section" aria-label={i18n.t("How it will look")}>
          <Title order={2} size="h4">
            {i18n.t("How it will look")}
          </Title>
          <Paper withBorder p="md">
            {sections.map(
              (section) =>
                section.names.length > 0 && (
                  <div key={section.key}>
                    <Text fw={600} size="sm" mb={4}>
                      {section.label}
                    </Text>
                    <dl className={css.preview}>
                      {section.names.map((name) => (
                        <Shown key={name} label={labels.get(name) ?? name}>
                          <Show item={items[0]} name={name} fields={fields} />
                        </Shown>
                      ))}
                    </dl>
                  </div>
                ),
            )}
          </Paper>
          <Table.ScrollContainer minWidth={300} scrollAreaProps={{ viewportProps: { tabIndex: 0 } }}>
            <Table fz="xs" withTableBorder>
              <Table.Thead>
                <Table.Tr>
                  {list[0]?.names.map((name) => (
                    <Table.Th key={name}>{labels.get(name)}</Table.Th>
                  ))}
                </Table.Tr>
              </Table.Thead>
              <Table.Tbody>
                {items.map((item) => (
                  <Table.Tr key={item.id}>
                    {list[0]?.names.map((name) => (
                      <Table.Td key={name}>
                        <Show item={item} name={name} fields={fields} />
                      </Table.Td>
                    ))}
                  </Table.Tr>
                ))}
              </Table.Tbody>
            </Table>
          </Table.ScrollContainer>
          {items.length === 0 && <Text size="sm">{i18n.t("There is no record yet.")}</Text>}
        </Stack>
      </div>
      {changeable && (
        <Group>
          <Button
            loading={busy}
            onClick={() =>
              save({
                list: list[0]?.names,
                page: sections.filter((s) => s.names.length > 0).map((s) => ({ label: s.label, fields: s.names })),
                hidden: page.find((p) => p.key === hidden)?.names,
              })
            }
          >
            {i18n.t("Continue")}
          </Button>
          <Button variant="default" onClick={() => save(null)}>
            {i18n.t("As usual again")}
          </Button>
        </Group>
      )}
      {review}
    </Stack>
  );
}

const Shown = ({ label, children }: { label: string; children: React.ReactNode }) => (
  <>
    <dt>{label}</dt>
    <dd>{children}</dd>
  </>
);

function Show({ item, name, fields }: { item?: Item; name: string; fields: Map<string, Entity["fields"][number]> }) {
  const field = fields.get(name);
  return item && field ? <Value field={field} value={item[name]} /> : null;
}
