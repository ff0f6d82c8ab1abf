import { i18n } from "@lingui/core";
import { Checkbox, Group, MultiSelect, NativeSelect, Select, Text, TextInput } from "@mantine/core";
import { useState } from "react";
import type { Entity } from "../../api/types";
import type { Definition, Trigger } from "../../api/workflows";
import { fieldsOf } from "../../ui/filter/paths";
import { isDateField } from "../../ui/Rows";
import { TimeZoneSelect } from "../../ui/TimeZoneSelect";
import {
  choicesOf,
  including,
  parseSchedule,
  scheduleDays,
  toChoice,
  triggerLabels,
  useEntityChoices,
} from "./choices";
import { ConditionInput, DurationInput } from "./inputs";

interface Props {
  entity: Entity;
  trigger: Trigger;
  onChange: (change: Partial<Definition>) => void;
}

// TriggerForm selects a workflow's object and what starts its runs.
export function TriggerForm({ entity, trigger, onChange }: Props) {
  const { type, condition, cron, time_zone } = trigger;
  const change = (part: Partial<Trigger>) => onChange({ trigger: { ...trigger, ...part } });
  const changeType = (next: Trigger["type"]) =>
    onChange({ trigger: { type: next, condition, time_zone, cron: next === "schedule" ? "0 9 * * *" : undefined } });
  return (
    <>
      <Select
        label={i18n.t("Object")}
        data={useEntityChoices(entity.name)}
        value={entity.name}
        onChange={(name) =>
          name && name !== entity.name && onChange({ entity: name, trigger: { type, cron, time_zone } })
        }
        allowDeselect={false}
        searchable
      />
      <NativeSelect
        label={i18n.t("Start the workflow")}
        data={choicesOf(triggerLabels())}
        value={type}
        onChange={(e) => changeType(e.currentTarget.value as Trigger["type"])}
      />
      {type === "button" && (
        <Text size="sm" c="dimmed">
          {i18n.t("The record page shows a button with the name of the workflow.")}
        </Text>
      )}
      {type === "changed" && (
        <MultiSelect
          label={i18n.t("Fields")}
          description={i18n.t("Leave this empty to start on a change to any field.")}
          data={including(entity.fields.filter((f) => !f.retired).map(toChoice), ...(trigger.fields ?? []))}
          value={trigger.fields ?? []}
          onChange={(fields) => change({ fields })}
          searchable
        />
      )}
      {type === "date" && (
        <>
          <Select
            label={i18n.t("Date field")}
            data={including(fieldsOf(entity).filter(isDateField).map(toChoice), trigger.field)}
            value={trigger.field ?? null}
            onChange={(field) => change({ field: field ?? undefined })}
            withAsterisk
          />
          <DurationInput
            label={i18n.t("When")}
            directions={[i18n.t("before that date"), i18n.t("after that date")]}
            value={trigger.offset ?? "0d"}
            onChange={(offset) => change({ offset })}
          />
        </>
      )}
      {type === "schedule" && <ScheduleInput cron={cron} onChange={(next) => change({ cron: next })} />}
      {(type === "schedule" || type === "date") && (
        <TimeZoneSelect
          placeholder={i18n.t("Your time zone")}
          clearable={false}
          allowDeselect={false}
          value={trigger.time_zone ?? ""}
          onChange={(name) => change({ time_zone: name })}
        />
      )}
      <ConditionInput
        key={entity.name}
        entity={entity}
        label={i18n.t("Only for records that match")}
        value={condition}
        onChange={(next) => change({ condition: next })}
      />
      {type !== "schedule" && type !== "button" && (
        <Checkbox
          label={i18n.t("Also run for imported records")}
          checked={trigger.imports ?? false}
          onChange={(e) => change({ imports: e.currentTarget.checked })}
        />
      )}
    </>
  );
}

function ScheduleInput({ cron = "", onChange }: { cron?: string; onChange: (cron: string) => void }) {
  const [schedule, setSchedule] = useState(parseSchedule(cron) ?? { time: "09:00", days: "" });
  const change = (next: typeof schedule) => {
    setSchedule(next);
    const [hour, minute] = next.time.split(":").map(Number);
    if (next.days) onChange(next.time && `${minute} ${hour} ${next.days}`);
  };
  return (
    <Group gap="xs" grow>
      <NativeSelect
        label={i18n.t("Repeat")}
        data={choicesOf({ ...scheduleDays(), "": i18n.t("Custom") })}
        value={schedule.days}
        onChange={(e) => change({ ...schedule, days: e.currentTarget.value })}
      />
      {schedule.days ? (
        <TextInput
          type="time"
          label={i18n.t("Time of day")}
          value={schedule.time}
          onChange={(e) => change({ ...schedule, time: e.currentTarget.value })}
        />
      ) : (
        <TextInput
          label={i18n.t("Cron expression")}
          placeholder="0 9 * * MON"
          value={cron}
          onChange={(e) => onChange(e.currentTarget.value)}
        />
      )}
    </Group>
  );
}
