import { i18n } from "@lingui/core";
import { Group, Input, Select } from "@mantine/core";
import type { Field } from "../../api/types";
import { isTime } from "./Groups";

interface Props {
  paths: Field[];
  period?: string;
  error?: string;
  onChange: (period: string) => void;
}

// PeriodInput chooses a time around today, and by which date records are of it.
export function PeriodInput({ paths, period = "", error, onChange }: Props) {
  const times = paths.filter(isTime);
  const [path = "", span = ""] = period.split(":");
  const choose = (to: string | null) => onChange(to ? `${path || times[0]?.name}:${to}` : "");
  return (
    <Input.Wrapper label={i18n.t("Period")} error={error} labelElement="div">
      <Group gap={6} grow wrap="nowrap">
        <Select
          aria-label={i18n.t("Period")}
          placeholder={i18n.t("All time")}
          clearable
          data={spans()}
          value={span || null}
          onChange={choose}
        />
        {span && (
          <Select
            aria-label={i18n.t("Date that counts")}
            data={times.map((f) => ({ value: f.name, label: f.label }))}
            value={path}
            allowDeselect={false}
            searchable
            onChange={(to) => onChange(`${to}:${span}`)}
          />
        )}
      </Group>
    </Input.Wrapper>
  );
}

const spans = () => [
  { value: "today", label: i18n.t("Today") },
  { value: "yesterday", label: i18n.t("Yesterday") },
  { value: "this_week", label: i18n.t("This week") },
  { value: "last_week", label: i18n.t("Last week") },
  { value: "this_month", label: i18n.t("This month") },
  { value: "last_month", label: i18n.t("Last month") },
  { value: "this_quarter", label: i18n.t("This quarter") },
  { value: "last_quarter", label: i18n.t("Last quarter") },
  { value: "this_year", label: i18n.t("This year") },
  { value: "last_year", label: i18n.t("Last year") },
  { value: "last_7_days", label: i18n.t("The last 7 days") },
  { value: "last_30_days", label: i18n.t("The last 30 days") },
  { value: "last_90_days", label: i18n.t("The last 90 days") },
  { value: "last_12_months", label: i18n.t("The last 12 months") },
  { value: "next_7_days", label: i18n.t("The next 7 days") },
  { value: "next_30_days", label: i18n.t("The next 30 days") },
  { value: "next_90_days", label: i18n.t("The next 90 days") },
  { value: "next_12_months", label: i18n.t("The next 12 months") },
  { value: "past", label: i18n.t("Until now") },
];
