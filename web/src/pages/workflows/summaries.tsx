import { i18n } from "@lingui/core";
import type { Entity, Field } from "../../api/types";
import type { Step, Trigger } from "../../api/workflows";
import { useFilterPaths } from "../../ui/filter/allPaths";
import { FilterPhrase } from "../../ui/filter/FilterPhrase";
import { parseFilter } from "../../ui/filter/filter";
import { fieldsOf } from "../../ui/filter/paths";
import { choiceLabel } from "../../ui/labels";
import { isDateField } from "../../ui/Rows";
import { useValueText } from "../../ui/useValueText";
import {
  durationText,
  isRecordId,
  isRelativeDate,
  parseDuration,
  parseSchedule,
  scheduleDays,
  useReadableFields,
  useRecipients,
  useStepTarget,
} from "./choices";
import { resultLabels } from "./labels";

// offsetText describes a time relative to a base, such as "Due date + 3 days".
function offsetText(base: string, offset?: string): string {
  const { negative, amount } = parseDuration(offset);
  return Number(amount) ? `${base} ${negative ? "−" : "+"} ${durationText(offset)}` : base;
}

// TriggerSummary and StepSummary describe the settings in words, with one element per line.
export function TriggerSummary({ entity, trigger }: { entity: Entity; trigger: Trigger }) {
  const labelOf = (name: string) => fieldsOf(entity).find((f) => f.name === name)?.label ?? name;
  const schedule = parseSchedule(trigger.cron);
  const parts = [
    entity.plural,
    trigger.fields?.map(labelOf).join(", "),
    trigger.field && offsetText(labelOf(trigger.field), trigger.offset),
    schedule ? `${scheduleDays()[schedule.days]}, ${schedule.time}` : trigger.cron,
    (trigger.cron || trigger.field) && trigger.time_zone,
  ];
  return (
    <>
      <span>{parts.filter(Boolean).join(" · ")}</span>
      {trigger.condition && <ConditionSummary entity={entity} condition={trigger.condition} />}
    </>
  );
}

export function StepSummary({ entity, step }: { entity: Entity; step: Step }) {
  const target = useStepTarget(entity, step);
  const fields = [...useReadableFields(entity), { name: "id", label: i18n.t("This record") }];
  const recipients = useRecipients(entity, true).flatMap((group) => group.items);
  const withLabels = (template: string) =>
    template.replace(
      /\{\{(.*?)\}\}/g,
      (_, path: string) => `[${fields.find((f) => f.name === path.trim())?.label ?? path.trim()}]`,
    );
  const parts = [
    step.entity && target?.label,
    step.link && (fields.find((f) => f.name === step.link)?.label ?? step.link),
    step.to?.map((to) => recipients.find((r) => r.value === to)?.label ?? to).join(", "),
    step.duration && durationText(step.duration),
    step.webhook,
    step.plugin,
    step.action,
  ];
  return (
    <>
      <span>{parts.filter(Boolean).join(" · ")}</span>
      {step.template && <span>{step.template}</span>}
      {step.subject && <span>{withLabels(step.subject)}</span>}
      {step.condition && <ConditionSummary entity={entity} condition={step.condition} />}
      {Object.entries(step.set ?? {}).map(([name, value]) => (
        <ValueSummary
          key={name}
          field={target?.fields.find((f) => f.name === name) ?? { id: 0, name, label: name, kind: "text" }}
          value={withLabels(value)}
        />
      ))}
    </>
  );
}

function ValueSummary({ field, value }: { field: Field; value: string }) {
  const linked = field.kind === "link" && isRecordId(value) ? value : undefined;
  const linkTitle = useValueText(field, linked);
  const text = () => {
    if (linked) return linkTitle;
    if (isDateField(field) && isRelativeDate(value)) return offsetText(i18n.t("Now"), value.slice("now".length));
    return (field.kind === "bool" && resultLabels()[value]) || choiceLabel(field, value) || i18n.t("(empty)");
  };
  return (
    <span>
      {field.label}: <b>{text()}</b>
    </span>
  );
}

function ConditionSummary({ entity, condition }: { entity: Entity; condition: string }) {
  const fields = useFilterPaths(entity.name);
  const parsed = parseFilter(condition, (name) => fields.find((f) => f.name === name)?.kind);
  return parsed ? (
    <span>
      <FilterPhrase fields={fields} part={parsed} />
    </span>
  ) : (
    <code>{condition}</code>
  );
}
