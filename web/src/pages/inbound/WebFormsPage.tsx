import { i18n } from "@lingui/core";
import { Anchor, Button, Menu, MultiSelect, NativeSelect, SimpleGrid, Stack, Textarea } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { api, fetchPage } from "../../api/client";
import { queryClient, useEntity, useSchema } from "../../api/hooks";
import { createRecord, etagOf, removeRecord, updateRecord } from "../../api/records";
import { useTerritories } from "../../api/sites";
import type { Entity, Item } from "../../api/types";
import { languages } from "../../locales";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { FormDialog } from "../../ui/form/FormDialog";
import { HeadOfficeNotice, useIsMaster } from "../../ui/HeadOffice";
import { Icon } from "../../ui/Icon";
import { Input } from "../../ui/Input";
import { type InputValue, toApiValue, toInputValue } from "../../ui/inputValue";
import { fieldsNamed } from "../../ui/labels";
import { MoreMenu } from "../../ui/MoreMenu";
import { EmptyState, PageHeader, Panel, RowsSkeleton } from "../../ui/Panel";
import { Secret } from "../../ui/Secret";

const queryKey = ["list", "web_form", "settings"];
const refresh = () => queryClient.invalidateQueries({ queryKey });

// WebFormsPage manages the public forms that create leads and cases.
export function WebFormsPage() {
  const isMaster = useIsMaster();
  const entity = useEntity("web_form");
  const forms = useQuery({
    queryKey,
    queryFn: ({ signal }) => fetchPage("web_form", { expand: "*", sort: "name", limit: 500 }, signal),
  });
  const [[dialog, selected], open] = useState<[("edit" | "embed" | "delete")?, Item?]>([]);
  const close = () => open([]);
  return (
    <Stack maw={960}>
      <PageHeader
        title={i18n.t("Web forms")}
        actions={
          isMaster && (
            <Button leftSection={<Icon name="plus" />} onClick={() => open(["edit"])}>
              {i18n.t("New web form")}
            </Button>
          )
        }
      />
      <HeadOfficeNotice />
      <ErrorAlert error={forms.error} />
      {forms.isPending && <RowsSkeleton />}
      {forms.data?.items.length === 0 && (
        <EmptyState
          icon="note"
          title={i18n.t("No web forms yet")}
          hint={i18n.t("Collect leads and cases on your website")}
        />
      )}
      {forms.data?.items.map((form) => (
        <Panel
          key={form.id}
          title={String(form.title)}
          note={form.creates === "case" ? i18n.t("Case form") : i18n.t("Lead form")}
          actions={
            <>
              <Button variant="default" size="xs" disabled={!form.active} onClick={() => open(["embed", form])}>
                {i18n.t("Embed")}
              </Button>
              {isMaster && (
                <MoreMenu name={String(form.title)}>
                  <Menu.Item onClick={() => open(["edit", form])}>{i18n.t("Edit")}</Menu.Item>
                  <Menu.Item onClick={() => open(["delete", form])}>{i18n.t("Delete")}</Menu.Item>
                </MoreMenu>
              )}
            </>
          }
        >
          {form.active ? (
            <Anchor size="sm" href={`/forms/${form.name}`} target="_blank">{`/forms/${form.name}`}</Anchor>
          ) : (
            i18n.t("Inactive")
          )}
        </Panel>
      ))}
      {dialog === "edit" && entity && <EditDialog entity={entity} form={selected} onClose={close} />}
      {dialog === "embed" && selected && <EmbedDialog form={selected} onClose={close} />}
      {dialog === "delete" && selected && (
        <ActionDialog
          title={i18n.t("Delete {name}", { name: selected.title })}
          label={i18n.t("Delete")}
          action={() => removeRecord("web_form", selected.id, etagOf(selected)).then(refresh)}
          onClose={close}
        >
          {i18n.t("The records that it created are kept.")}
        </ActionDialog>
      )}
    </Stack>
  );
}

function EmbedDialog({ form, onClose }: { form: Item; onClose: () => void }) {
  const { data, error } = useQuery({
    queryKey: [...queryKey, form.id],
    queryFn: ({ signal }) => api.get("/web-forms/embed", { query: { name: String(form.name) }, signal }),
  });
  return (
    <FormDialog title={String(form.title)} onClose={onClose}>
      <ErrorAlert error={error} />
      {data && (
        <Stack>
          <Secret label={i18n.t("URL")} value={data.url} />
          <Secret label={i18n.t("Embed code")} value={data.iframe} />
          <Textarea
            label="HTML"
            description={i18n.t("Use this to style the form yourself. Copy it again after you change the form.")}
            value={data.html}
            rows={10}
            readOnly
            onFocus={(e) => e.currentTarget.select()}
          />
        </Stack>
      )}
    </FormDialog>
  );
}

// startValues returns the settings that depend on what a form creates.
const startValues = (creates: string) => ({
  creates,
  form_fields: `first_name,last_name,email,${creates === "case" ? "subject" : "company"},description`,
  required_fields: "email",
  queue: null,
  campaign: null,
  lead_territory: null,
});

function EditDialog({ entity, form, onClose }: { entity: Entity; form?: Item; onClose: () => void }) {
  const [changes, setChanges] = useState<Record<string, InputValue>>(
    form ? {} : { ...startValues("lead"), active: true, portal: true, hourly_limit: "200" },
  );
  const values = {
    ...Object.fromEntries(entity.fields.map((f) => [f.name, toInputValue(f, form?.[f.name])])),
    ...changes,
  };
  const set = (name: string, value: InputValue) =>
    setChanges({ ...changes, ...(name === "creates" ? startValues(String(value)) : { [name]: value }) });
  const creates = values.creates === "case" ? "case" : "lead";
  const entities = useSchema().data?.entities;
  const territories = useTerritories().data ?? [];
  const allowed = useQuery({
    queryKey: ["list", "field", "form", creates],
    queryFn: ({ signal }) => api.get("/web-forms/fields", { query: { creates }, signal }),
  });
  const options = allowed.data?.items.map(({ entity, name }) => ({
    value: name,
    label: entities?.find((e) => e.name === entity)?.fields.find((f) => f.name === name)?.label ?? name,
  }));
  const labelOf = (name: string) => fieldsNamed(entity, [name])[0]?.label;
  const inputs = (...names: string[]) =>
    fieldsNamed(entity, names).map((f) => (
      <Input
        key={f.name}
        field={f}
        label={f.name === "name" ? i18n.t("Name in the URL") : f.label}
        value={values[f.name] ?? null}
        focus={f.name === "title"}
        onChange={(value) => set(f.name, value)}
      />
    ));
  const select = (name: string, data: [string, string][]) => (
    <NativeSelect
      label={labelOf(name)}
      data={data.map(([value, label]) => ({ value, label }))}
      value={String(values[name] ?? "")}
      onChange={(e) => set(name, e.currentTarget.value)}
    />
  );
  const save = async () => {
    const fields = Object.fromEntries(
      fieldsNamed(entity, Object.keys(changes)).map((f) => [f.name, toApiValue(f, changes[f.name] ?? null)]),
    );
    if (!form) await createRecord("web_form", fields);
    else if (Object.keys(fields).length > 0) await updateRecord("web_form", form.id, etagOf(form), fields);
    await refresh();
  };
  return (
    <ActionDialog
      title={form ? String(form.title) : i18n.t("New web form")}
      label={i18n.t("Save")}
      action={save}
      onClose={onClose}
    >
      <SimpleGrid cols={{ base: 1, xs: 2 }}>
        {inputs("title", "name")}
        {select(
          "creates",
          ["lead", "case"].map((name) => [name, entities?.find((e) => e.name === name)?.label ?? name]),
        )}
        {inputs("assignee", creates === "case" ? "queue" : "campaign")}
        {creates === "lead" &&
          select("lead_territory", [
            ["", i18n.t("Automatic")],
            ...territories.map((t): [string, string] => [t.code, t.name]),
          ])}
      </SimpleGrid>
      {["form_fields", "required_fields"].map((name) => (
        <MultiSelect
          key={name}
          label={labelOf(name)}
          searchable
          data={options}
          value={String(values[name] ?? "").match(/\w+/g) ?? []}
          onChange={(names) => set(name, names.join(","))}
        />
      ))}
      {inputs("consent_purpose", "consent_text", "thank_you", "redirect")}
      <SimpleGrid cols={{ base: 1, xs: 2 }}>
        {select("locale", [["", i18n.t("Automatic")], ...Object.entries(languages)])}
        {inputs("hourly_limit", "active")}
        {creates === "case" && inputs("portal")}
      </SimpleGrid>
    </ActionDialog>
  );
}
