import { i18n } from "@lingui/core";
import { Group, MultiSelect, NativeSelect, Text, TextInput } from "@mantine/core";
import { useState } from "react";
import { api } from "../../api/client";
import { useEntity, useSchema } from "../../api/hooks";
import { refreshPolled } from "../../api/queue";
import type { Api } from "../../api/types";
import { DateInput } from "../../ui/DateInput";
import { modelLabel } from "../../ui/filter/segments";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { modelTerm, scheduleLabels } from "./models";
import { usePaths } from "./ScoreReasons";
import { sourceOptions } from "./source";

type Settings = Record<string, string>;

// The settings of a scoring model that ScoreSettings edits.
const scoreSettings = ["entity", "outcome", "closed", "fields", "date"];

// ModelDialog creates a model, or edits one if initial has a name.
export function ModelDialog({
  initial,
  list,
  onClose,
}: {
  initial: Api["ModelDefinition"];
  list: Api["ModelList"];
  onClose: () => void;
}) {
  const [name, setName] = useState(initial.name);
  const [kind, setKind] = useState(initial.kind);
  const [schedule, setSchedule] = useState(initial.schedule ?? "weekly");
  const [byKind, setByKind] = useState({ [initial.kind]: initial.settings });
  const settings = byKind[kind] ?? {};
  const setSettings = (next: Settings) => setByKind({ ...byKind, [kind]: next });
  const names = list.kinds.find((k) => k.name === kind)?.settings ?? [];
  const save = async () => {
    if (!initial.name && list.items.some((m) => m.name === name)) throw new Error(i18n.t("This item already exists."));
    await api.post("/analytics/models", { body: { name, kind, schedule, settings } });
    await refreshPolled();
  };
  return (
    <ActionDialog
      title={modelLabel(initial.name) || i18n.t("New model")}
      label={i18n.t("Save")}
      width={640}
      action={save}
      onClose={onClose}
    >
      {!initial.name && (
        <TextInput
          label={i18n.t("Name")}
          description={i18n.t("Lowercase letters, digits, and hyphens. It cannot be changed later.")}
          required
          data-autofocus
          value={name}
          onChange={(e) => setName(e.currentTarget.value)}
        />
      )}
      <Group grow>
        <NativeSelect
          label={i18n.t("Type")}
          disabled={!!initial.name}
          data={list.kinds.map((k) => ({ value: k.name, label: modelTerm(k.name) }))}
          value={kind}
          onChange={(e) => setKind(e.currentTarget.value)}
        />
        <NativeSelect
          label={i18n.t("Refit")}
          data={Object.entries(scheduleLabels()).map(([value, label]) => ({ value, label }))}
          value={schedule}
          onChange={(e) => setSchedule(e.currentTarget.value as typeof schedule)}
        />
      </Group>
      <Text size="sm" c="dimmed">
        {initial.name
          ? i18n.t("Changing the settings below discards the parameters and the history.")
          : i18n.t("Leave a setting empty to use its default.")}
      </Text>
      {kind === "score" && <ScoreSettings settings={settings} onChange={setSettings} />}
      {names
        .filter((setting) => kind !== "score" || !scoreSettings.includes(setting))
        .map((setting) =>
          setting === "as_of" ? (
            <DateInput
              key={setting}
              label={modelTerm(setting)}
              value={settings.as_of ?? ""}
              onChange={(as_of) => setSettings({ ...settings, as_of })}
            />
          ) : setting === "source" ? (
            <NativeSelect
              key={setting}
              label={modelTerm(setting)}
              data={Object.entries(sourceOptions()).map(([value, label]) => ({ value, label }))}
              {...bind(settings, setSettings, setting)}
            />
          ) : (
            <TextInput key={setting} label={modelTerm(setting)} {...bind(settings, setSettings, setting)} />
          ),
        )}
    </ActionDialog>
  );
}

const bind = (settings: Settings, onChange: (settings: Settings) => void, name: string) => ({
  value: settings[name] ?? "",
  onChange: (e: { currentTarget: { value: string } }) => onChange({ ...settings, [name]: e.currentTarget.value }),
});

function ScoreSettings({ settings, onChange }: { settings: Settings; onChange: (settings: Settings) => void }) {
  const entities = useSchema().data?.entities.filter((e) => !e.system) ?? [];
  const entity = useEntity(settings.entity ?? "");
  const paths = usePaths(settings.entity ?? "");
  const options = (...kinds: string[]) =>
    paths.filter((f) => kinds.includes(f.kind)).map((f) => ({ value: f.name, label: f.label }));
  return (
    <>
      <NativeSelect
        label={i18n.t("Object")}
        data={entities.map((e) => ({ value: e.name, label: e.plural }))}
        value={settings.entity}
        onChange={(e) => onChange({ entity: e.currentTarget.value })}
      />
      <MultiSelect
        label={i18n.t("Predict from")}
        description={i18n.t("Choose fields that are known before the outcome.")}
        searchable
        limit={100}
        data={options("choice", "bool", "integer", "decimal", "text", "link")}
        value={settings.fields?.split(/[\s,]+/).filter(Boolean) ?? []}
        onChange={(fields) => onChange({ ...settings, fields: fields.join(",") })}
      />
      <TextInput
        label={i18n.t("Outcome to predict")}
        description={i18n.t("A filter expression, such as {example}", { example: 'status == "converted"' })}
        required={entity?.name !== "lead" && entity?.name !== "opportunity"}
        {...bind(settings, onChange, "outcome")}
      />
      <TextInput
        label={i18n.t("Records whose outcome is known")}
        description={i18n.t("A filter expression, such as {example}", { example: 'status in ["converted", "dead"]' })}
        {...bind(settings, onChange, "closed")}
      />
      <NativeSelect
        label={i18n.t("Date for the back-test")}
        data={["", ...options("date", "instant")]}
        {...bind(settings, onChange, "date")}
      />
    </>
  );
}
