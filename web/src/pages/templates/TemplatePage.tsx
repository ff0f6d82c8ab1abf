import { i18n } from "@lingui/core";
import { Button, Group, NativeSelect, SimpleGrid, Stack, Text, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useNavigate, useParams, useSearch } from "@tanstack/react-router";
import { useState } from "react";
import { useCanCreate } from "../../api/currentUser";
import { queryClient, useEntity, useItem, useSchema } from "../../api/hooks";
import { createRecord, etagOf, removeRecord, updateRecord } from "../../api/records";
import { useSidebar } from "../../api/sidebar";
import { useTemplateList } from "../../api/templates";
import type { Entity, Item, RecordRef } from "../../api/types";
import { firstCustomId } from "../../shell/menu";
import { DeleteDialog } from "../../ui/Dependents";
import { useDraft } from "../../ui/draft";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { InputLink } from "../../ui/InputLink";
import { fieldsNamed } from "../../ui/labels";
import { PageHeader, Panel, RowsSkeleton, Tab, TabBar } from "../../ui/Panel";
import { RichText } from "../../ui/RichText";
import { hasRecipient } from "../letters/entities";
import { useMergeFields } from "./mergeFields";
import { TextPreview } from "./TextPreview";

const fieldNames = ["name", "language", "entity", "subject", "body"];

// TemplatePage edits one translation of a template. A new one starts as a copy of the one in the parameter from.
export function TemplatePage() {
  const { id = "" } = useParams({ strict: false });
  const from = useSearch({ from: "/message_template/new", shouldThrow: false })?.from ?? "";
  const entity = useEntity("message_template");
  const canCreate = useCanCreate()("message_template");
  const { data: item, error, isLoading } = useItem("message_template", id || from);
  if (error && !item) return <ErrorAlert error={error} />;
  if (!entity || isLoading) return <RowsSkeleton />;
  if (id && item) return <SavedTemplate key={id} entity={entity} item={item} />;
  return <Editor key={from} entity={entity} initial={{ ...item, language: "" }} canEdit={canCreate} />;
}

function SavedTemplate({ entity, item }: { entity: Entity; item: Item }) {
  const { can_edit: canEdit } = useSidebar(entity.name, item.id);
  return <Editor entity={entity} saved={item} initial={item} canEdit={canEdit} />;
}

function Editor(props: { entity: Entity; saved?: Item; initial: Record<string, unknown>; canEdit: boolean }) {
  const { entity, saved, initial, canEdit } = props;
  const navigate = useNavigate();
  const draft = useDraft(`${entity.name}/${saved?.id ?? `new/${initial.id ?? ""}`}`);
  const value = (name: string) => String(draft.typed[name] ?? initial[name] ?? "");
  const set = (name: string, text: string) => {
    for (const field of fieldsNamed(entity, [name])) draft.type(field, text, saved && etagOf(saved), initial[name]);
  };
  const label = (name: string) => fieldsNamed(entity, [name])[0]?.label ?? name;
  const input = (name: string) => ({
    label: label(name),
    value: value(name),
    disabled: !canEdit,
    onChange: (e: { currentTarget: { value: string } }) => set(name, e.currentTarget.value),
  });
  const refresh = () => queryClient.invalidateQueries({ predicate: (q) => q.queryKey[1] === entity.name });
  const save = useMutation({
    mutationFn: async () => {
      const sent = draft.typed;
      const fields = Object.fromEntries((saved ? Object.keys(sent) : fieldNames).map((n) => [n, value(n) || null]));
      const { record } = await (saved
        ? updateRecord(entity.name, saved.id, draft.etag, fields)
        : createRecord(entity.name, fields));
      await refresh();
      draft.dropSent(sent);
      if (!saved)
        await navigate({ to: "/$entity/$id", params: { entity: entity.name, id: (record as Item).id }, replace: true });
    },
  });
  const [deleting, setDeleting] = useState(false);
  const remove = async (item: Item) => {
    await removeRecord(entity.name, item.id, etagOf(item));
    await navigate({ to: "/$entity", params: { entity: entity.name } }).then(refresh);
  };
  const objects = (useSchema().data?.entities ?? []).filter(
    (e) => hasRecipient(e.name) || e.id >= firstCustomId || e.name === value("entity"),
  );
  const mergeFields = [
    ...useMergeFields(value("entity")),
    { value: "unsubscribe_link", label: i18n.t("Unsubscribe link") },
  ];
  const changed = Object.keys(draft.typed).length > 0;
  return (
    <Stack gap="sm">
      <PageHeader
        title={String(initial.name ?? i18n.t("New template"))}
        note={save.isSuccess && !changed && i18n.t("Saved")}
        actions={
          saved &&
          canEdit && (
            <Button variant="default" onClick={() => setDeleting(true)}>
              {i18n.t("Delete")}
            </Button>
          )
        }
      />
      {deleting && saved && (
        <DeleteDialog
          entity={entity.name}
          record={saved.id}
          name={String(saved.name)}
          action={() => remove(saved)}
          onClose={() => setDeleting(false)}
        />
      )}
      {initial.id !== undefined && <Translations of={initial as Item} isNew={!saved} />}
      <SimpleGrid cols={{ base: 1, md: 2 }}>
        <Stack gap="sm">
          <SimpleGrid cols={{ base: 1, sm: 3 }} spacing="sm">
            <TextInput {...input("name")} withAsterisk />
            <TextInput {...input("language")} placeholder="en, fr, pt-BR" />
            <NativeSelect
              {...input("entity")}
              data={[
                { value: "", label: i18n.t("Any record") },
                ...objects.map((e) => ({ value: e.name, label: e.label })),
              ]}
            />
          </SimpleGrid>
          <TextInput {...input("subject")} />
          <RichText
            {...input("body")}
            onChange={(html) => set("body", html)}
            mergeFields={mergeFields}
            minHeight={260}
            isTemplate
          />
          <Text size="xs" c="dimmed">
            {i18n.t("To replace an empty value, add text after a bar: {example}", {
              example: "{{ recipient.first_name | … }}",
            })}
          </Text>
          <ErrorAlert error={save.error} />
          {canEdit && (
            <Group gap="xs">
              <Button
                onClick={() => save.mutate()}
                loading={save.isPending}
                disabled={!changed || !value("name") || !value("body")}
              >
                {i18n.t("Save")}
              </Button>
              <Button variant="default" onClick={() => draft.drop()} disabled={!changed}>
                {i18n.t("Discard")}
              </Button>
            </Group>
          )}
        </Stack>
        <Preview
          key={value("entity")}
          entity={value("entity") || "contact"}
          subject={value("subject")}
          html={value("body")}
          language={value("language")}
        />
      </SimpleGrid>
    </Stack>
  );
}

function languageName(tag: string): string {
  try {
    return tag ? (new Intl.DisplayNames(i18n.locale, { type: "language" }).of(tag) ?? tag) : i18n.t("Default");
  } catch {
    return tag; // the server also accepts forms such as fr_CA
  }
}

function Translations({ of, isNew }: { of: Item; isNew: boolean }) {
  const navigate = useNavigate();
  const canCreate = useCanCreate()("message_template");
  const { can_edit: canEdit } = useSidebar("message_template", of.id);
  const sameName = (t: Item) => String(t.name).localeCompare(String(of.name), "en", { sensitivity: "base" }) === 0;
  const translations = useTemplateList().data?.filter(sameName);
  return (
    <TabBar label={i18n.t("Translations")}>
      {translations?.map((t) => (
        <Tab
          key={t.id}
          active={!isNew && t.id === of.id}
          onClick={() => navigate({ to: "/message_template/$id", params: { id: t.id } })}
        >
          {languageName(String(t.language ?? ""))}
        </Tab>
      ))}
      {canCreate && canEdit && (
        <Tab active={isNew} onClick={() => navigate({ to: "/message_template/new", search: { from: of.id } })}>
          {i18n.t("Add translation")}
        </Tab>
      )}
    </TabBar>
  );
}

// previewed keeps the chosen record by entity, because the first save and each translation open another page.
const previewed = new Map<string, RecordRef | null>();

function Preview(text: { entity: string; subject: string; html: string; language: string }) {
  const [record, setRecord] = useState(previewed.get(text.entity) ?? null);
  const choose = (chosen: RecordRef | null) => {
    previewed.set(text.entity, chosen);
    setRecord(chosen);
  };
  const label = useEntity(text.entity)?.label;
  return (
    <Panel title={i18n.t("Preview")}>
      <Stack gap="sm">
        <InputLink name="record" label={label} target={text.entity} value={record} onChange={choose} />
        {record && text.html ? (
          <TextPreview request={{ ...text, record: record.id }} />
        ) : (
          <Text size="sm" c="dimmed">
            {i18n.t("Choose a record to see the text with its values.")}
          </Text>
        )}
      </Stack>
    </Panel>
  );
}
