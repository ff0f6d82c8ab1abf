import { i18n } from "@lingui/core";
import { Button, CloseButton, Group, Input, Select, Stack, TextInput } from "@mantine/core";
import { useState } from "react";
import type { Field } from "../../api/types";
import { pathOptions } from "../../ui/filter/allPaths";
import { formatGroups, type Group as Grouping, isPath, parseGroups } from "../../ui/report/measures";
import { FormulaInput, formulaOption } from "./FormulaInput";

interface Props {
  paths: Field[];
  text?: string;
  error?: string;
  onChange: (text: string) => void;
  onCohorts?: () => void; // turns the report into a cohort report
}

export const isDateOrInstant = (field?: Field) => field?.kind === "date" || field?.kind === "instant";

export const isNumber = (field?: Field) => field?.kind === "integer" || field?.kind === "decimal";

// fieldOrFormulaOptions returns the props of a Select for one of the paths, or formulaOption.
export const fieldOrFormulaOptions = (paths: Field[]) =>
  pathOptions([...paths, { id: 0, kind: "decimal", name: formulaOption, label: i18n.t("Formula…") }]);

// GroupByInput selects the fields that a report groups by.
export function GroupByInput({ paths, text, error, onChange, onCohorts }: Props) {
  const groups = parseGroups(text);
  const [addingGroup, setAddingGroup] = useState(false); // show an extra empty row
  const rows = addingGroup || groups.length === 0 ? [...groups, { path: "", bucket: "" }] : groups;
  const setGroups = (newGroups: Grouping[]) => {
    setAddingGroup(false);
    onChange(formatGroups(newGroups));
  };
  return (
    <Input.Wrapper label={i18n.t("Group by")} error={error} labelElement="div">
      <Stack gap="xs">
        {rows.map((g, i) => (
          <GroupRow
            // biome-ignore lint/suspicious/noArrayIndexKey: rows are identified only by position
            key={i}
            n={i + 1}
            paths={paths}
            group={g}
            onChange={(updated) => setGroups(updated.path ? groups.toSpliced(i, 1, updated) : groups.toSpliced(i, 1))}
          />
        ))}
        <Group gap={6}>
          {groups.length > 0 && !addingGroup && groups.length < 8 && (
            <Button size="compact-xs" variant="subtle" onClick={() => setAddingGroup(true)}>
              {i18n.t("Add grouping")}
            </Button>
          )}
          {onCohorts && !groups.some((g) => g.cohort) && (
            <Button size="compact-xs" variant="subtle" onClick={onCohorts}>
              {i18n.t("Cohorts")}
            </Button>
          )}
        </Group>
      </Stack>
    </Input.Wrapper>
  );
}

interface GroupRowProps {
  n: number;
  paths: Field[];
  group: Grouping;
  onChange: (group: Grouping) => void; // an empty path removes the group
}

function GroupRow({ n, paths, group: g, onChange }: GroupRowProps) {
  const field = paths.find((f) => f.name === g.path);
  const { cohort } = g;
  const isFormula = !isPath(g.path);
  const setPath = (path: string) => {
    if (path === formulaOption)
      return onChange({ path: `today - ${isDateOrInstant(field) ? g.path : "created_at"}`, bucket: "30" });
    if (!isDateOrInstant(paths.find((f) => f.name === path))) return onChange({ path, bucket: "" });
    onChange({ path, bucket: cohort ? g.bucket : "month", cohort });
  };
  return (
    <Stack gap={4}>
      <Group gap={6} wrap="nowrap">
        <Select
          flex={1}
          aria-label={i18n.t("Group {n}", { n })}
          placeholder={i18n.t("No grouping")}
          {...fieldOrFormulaOptions(paths)}
          value={isFormula ? formulaOption : g.path || null}
          onChange={(path) => setPath(path ?? "")}
          nothingFoundMessage={i18n.t("No fields found")}
        />
        {isDateOrInstant(field) && (
          <Select
            w={150}
            aria-label={i18n.t("Date interval")}
            allowDeselect={false}
            data={[...periodOptions(), ...(cohort ? [] : cycleOptions(field))]}
            value={g.bucket || "day"}
            onChange={(bucket) => onChange({ ...g, bucket: bucket ?? "" })}
          />
        )}
        {(isFormula || (isNumber(field) && !field?.money)) && (
          <TextInput
            type="number"
            w={150}
            aria-label={i18n.t("Range width")}
            placeholder={i18n.t("Range width")}
            min={1}
            value={g.bucket && Number(g.bucket)}
            onChange={(e) => onChange({ ...g, bucket: e.currentTarget.value })}
          />
        )}
        {g.path && <CloseButton aria-label={i18n.t("Remove group {n}", { n })} onClick={() => setPath("")} />}
      </Group>
      {isFormula && (
        <FormulaInput
          aria-label={i18n.t("Formula for group {n}", { n })}
          value={g.path}
          onChange={(path) => onChange({ ...g, path })}
        />
      )}
      {cohort && (
        <Group gap={6} wrap="nowrap" pr={34}>
          <Select
            size="xs"
            flex={1}
            aria-label={i18n.t("Cohort value for group {n}", { n })}
            allowDeselect={false}
            data={[
              { value: "first", label: i18n.t("First per") },
              { value: "since_first", label: i18n.t("Periods since first per") },
            ]}
            value={cohort.fn}
            onChange={(fn) => onChange({ ...g, cohort: { ...cohort, fn: fn as typeof cohort.fn } })}
          />
          <Select
            size="xs"
            w={150}
            aria-label={i18n.t("Customer field for group {n}", { n })}
            allowDeselect={false}
            {...pathOptions(paths.filter((f) => f.kind !== "choices"))}
            value={cohort.key}
            onChange={(key) => key && onChange({ ...g, cohort: { ...cohort, key } })}
          />
        </Group>
      )}
    </Stack>
  );
}

const periodOptions = () => [
  { value: "day", label: i18n.t("Day") },
  { value: "week", label: i18n.t("Week") },
  { value: "month", label: i18n.t("Month") },
  { value: "quarter", label: i18n.t("Quarter") },
  { value: "year", label: i18n.t("Year") },
  { value: "fiscal_quarter", label: i18n.t("Fiscal quarter") },
  { value: "fiscal_year", label: i18n.t("Fiscal year") },
];

const cycleOptions = (field?: Field) => [
  { value: "hour", label: i18n.t("Hour of day"), disabled: field?.kind !== "instant" },
  { value: "weekday", label: i18n.t("Day of week") },
  { value: "month_of_year", label: i18n.t("Month of year") },
];
