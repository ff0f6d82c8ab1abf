import { i18n } from "@lingui/core";
import { Button, CloseButton, Group, Input, Select, Stack } from "@mantine/core";
import { useState } from "react";
import type { Field } from "../../api/types";
import { formatGroups, type Group as Grouping, parseGroups } from "../../ui/report/measures";

interface Props {
  paths: Field[];
  text?: string;
  error?: string;
  onChange: (text: string) => void;
}

export const isDateOrInstant = (field?: Field) => field?.kind === "date" || field?.kind === "instant";

// GroupByInput selects the fields that a report groups by.
export function GroupByInput({ paths, text, error, onChange }: Props) {
  const groups = parseGroups(text);
  const [addingGroup, setAddingGroup] = useState(false); // show an extra empty row
  const rows = addingGroup || groups.length === 0 ? [...groups, { path: "", bucket: "" }] : groups;
  const setGroups = (newGroups: Grouping[]) => {
    setAddingGroup(false);
    onChange(formatGroups(newGroups));
  };
  const setPath = (i: number, path: string | null) => {
    if (!path) return setGroups(groups.toSpliced(i, 1));
    const bucket = isDateOrInstant(paths.find((f) => f.name === path)) ? "month" : "";
    setGroups(groups.toSpliced(i, 1, { path, bucket }));
  };
  return (
    <Input.Wrapper label={i18n.t("Group by")} error={error} labelElement="div">
      <Stack gap={6}>
        {rows.map((g, i) => (
          // biome-ignore lint/suspicious/noArrayIndexKey: rows are identified only by position
          <Group key={i} gap={6} wrap="nowrap">
            <Select
              style={{ flex: 1 }}
              aria-label={i18n.t("Group {n}", { n: i + 1 })}
              placeholder={i18n.t("No grouping")}
              data={paths.map((f) => ({ value: f.name, label: f.label }))}
              value={g.path || null}
              searchable
              onChange={(path) => setPath(i, path)}
              nothingFoundMessage={i18n.t("No fields found")}
            />
            {isDateOrInstant(paths.find((f) => f.name === g.path)) && (
              <Select
                w={150}
                aria-label={i18n.t("Date interval")}
                allowDeselect={false}
                data={[
                  { value: "day", label: i18n.t("Day") },
                  { value: "week", label: i18n.t("Week") },
                  { value: "month", label: i18n.t("Month") },
                  { value: "quarter", label: i18n.t("Quarter") },
                  { value: "year", label: i18n.t("Year") },
                  { value: "fiscal_quarter", label: i18n.t("Fiscal quarter") },
                  { value: "fiscal_year", label: i18n.t("Fiscal year") },
                ]}
                value={g.bucket || "day"}
                onChange={(bucket) => setGroups(groups.with(i, { ...g, bucket: bucket ?? "" }))}
              />
            )}
            {g.path && (
              <CloseButton
                aria-label={i18n.t("Remove group {n}", { n: i + 1 })}
                onClick={() => setGroups(groups.toSpliced(i, 1))}
              />
            )}
          </Group>
        ))}
        {groups.length > 0 && !addingGroup && groups.length < 8 && (
          <Button
            size="compact-xs"
            variant="subtle"
            style={{ alignSelf: "flex-start" }}
            onClick={() => setAddingGroup(true)}
          >
            {i18n.t("Add grouping")}
          </Button>
        )}
      </Stack>
    </Input.Wrapper>
  );
}
