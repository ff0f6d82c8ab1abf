import { i18n } from "@lingui/core";
import { useSchema } from "../../api/hooks";
import { rolesIn, usePermissions } from "../../api/permissions";
import type { Entity, Field } from "../../api/types";
import { useUsers } from "../../api/users";
import type { Step, Trigger } from "../../api/workflows";
import { browsableEntities } from "../../shell/menu";
import { fieldsOf } from "../../ui/filter/paths";
import { dateFormat, numberFormat } from "../../ui/format";

interface Choice {
  value: string;
  label: string;
}

export const toChoice = ({ name, label }: { name: string; label: string }): Choice => ({ value: name, label });

export const choicesOf = (labels: Record<string, string>) =>
  Object.entries(labels).map(([value, label]) => ({ value, label }));

// including adds the values that are not among the choices, so that a picker never hides what an imported file set.
export const including = (choices: Choice[], ...values: (string | undefined)[]): Choice[] => [
  ...choices,
  ...[...new Set(values)].flatMap((value) =>
    value && !choices.some((c) => c.value === value) ? [{ value, label: value }] : [],
  ),
];

export const triggerLabels = (): Record<Trigger["type"], string> => ({
  created: i18n.t("When a record is created"),
  changed: i18n.t("When a record changes"),
  matches: i18n.t("When a record starts to match a condition"),
  date: i18n.t("Before or after a date"),
  schedule: i18n.t("On a schedule"),
  button: i18n.t("When a user clicks a button"),
});

export const useEntityChoices = (current?: string) =>
  including(browsableEntities(useSchema().data?.entities ?? []).map(toChoice), current);

// useReadableFields returns the fields of an entity, followed by those of the records that it links to.
export function useReadableFields(entity: Entity): Field[] {
  const entities = useSchema().data?.entities;
  const own = fieldsOf(entity);
  const linked = own.flatMap((link) => {
    const target = entities?.find((e) => e.name === link.target);
    return (target ? fieldsOf(target) : []).map((f) => ({
      ...f,
      name: `${link.name}.${f.name}`,
      label: `${link.label}: ${f.label}`,
    }));
  });
  return [...own, ...linked].filter((f) => f.kind !== "encrypted");
}

// useStepTarget returns the entity of the record that a step writes.
export function useStepTarget(entity: Entity, step: Step): Entity | undefined {
  const entities = useSchema().data?.entities;
  const named = (name?: string) => entities?.find((e) => e.name === name);
  return (step.link?.split(".") ?? []).reduce(
    (from, link) => named(from?.fields.find((f) => f.name === link)?.target),
    named(step.entity ?? entity.name),
  );
}

// useRecipients returns the fields, roles and users that a step can address. Only an email can go to a customer.
export function useRecipients(entity: Entity, isEmail: boolean): { group: string; items: Choice[] }[] {
  const readable = useReadableFields(entity);
  const fields = readable
    .filter((f) => f.target === "user" || (isEmail && (f.target === "contact" || f.kind === "email")))
    .map(toChoice);
  const contact = fields.find((f) => f.value === "contact");
  for (const { value, label } of readable.map(toChoice)) {
    if (contact && (value === "lead" || value === "account"))
      fields.push({ value: `contact | ${value}`, label: `${contact.label} / ${label}` });
  }
  if (contact && entity.name === "case")
    fields.unshift({ value: "contact | lead | requester_email | account", label: i18n.t("Customer") });
  const roles = rolesIn(usePermissions().data ?? []);
  const users = useUsers().data?.filter((user) => user.active && user.email) ?? [];
  return [
    { group: i18n.t("Fields"), items: fields },
    {
      group: i18n.t("Roles"),
      items: roles.map((role) => ({ value: `role:${role}`, label: i18n.t("Role: {role}", { role }) })),
    },
    { group: i18n.t("Users"), items: users.map((user) => ({ value: user.email, label: user.name })) },
  ];
}

export const units = { s: "second", m: "minute", h: "hour", d: "day" };

type Unit = keyof typeof units;
const seconds = { s: 1, m: 60, h: 3_600, d: 86_400 };

// parseDuration returns a duration such as -1d9h in its smallest unit. The amount is "" until the user types one.
export function parseDuration(text = "") {
  const unit = (Object.keys(units) as Unit[]).find((u) => text.includes(u)) ?? "d";
  const parts = [...text.matchAll(/(\d+)([smhd])/g)].map(
    ([, n, u]) => (Number(n) * seconds[u as Unit]) / seconds[unit],
  );
  return { negative: text.startsWith("-"), amount: parts.length > 0 ? `${parts.reduce((a, b) => a + b)}` : "", unit };
}

export const unitFormat = (unit: string) => numberFormat({ style: "unit", unit, unitDisplay: "long" });

// durationText formats the length of a duration, without its sign.
export function durationText(text?: string): string {
  const { amount, unit } = parseDuration(text);
  return unitFormat(units[unit]).format(Number(amount));
}

// scheduleDays names the common values of the last three fields of a cron expression.
export const scheduleDays = (): Record<string, string> => ({
  "* * *": i18n.t("Every day"),
  "* * MON-FRI": i18n.t("Monday to Friday"),
  ...Object.fromEntries(
    ["MON", "TUE", "WED", "THU", "FRI", "SAT", "SUN"].map((name, i) => {
      const day = dateFormat({ weekday: "long" }).format(new Date(2024, 0, 1 + i)); // 2024 began on a Monday
      return [`* * ${name}`, i18n.t("Weekly on {day}", { day })];
    }),
  ),
  "1 * *": i18n.t("First day of the month"),
});

// parseSchedule returns undefined unless a cron expression is one time of day on one of scheduleDays.
export function parseSchedule(cron = ""): { time: string; days: string } | undefined {
  const [, minute = "", hour = "", days = ""] = /^(\d\d?) (\d\d?) (.+)$/.exec(cron) ?? [];
  return days in scheduleDays() ? { time: `${hour.padStart(2, "0")}:${minute.padStart(2, "0")}`, days } : undefined;
}

export const isRelativeDate = (value: string) => /^now([+-](\d*[smhd])+)?$/.test(value);

export const isRecordId = (value: string) => /^[0-9a-f-]{36}$/.test(value);
