import { i18n } from "@lingui/core";
import { Button, CloseButton, Group, Input, Select, Stack } from "@mantine/core";
import { useState } from "react";
import type { Field } from "../../api/types";
import { type Group as Grouping, groupsOf, groupText } from "../../ui/report/measures";

interface Props {
  paths: Field[];
  text?: string;
  error?: string;
  onChange: (text: string) => void;
}

export const isTime = (field?: Field) => field?.kind === "date" || field?.kind === "instant";

// Groups chooses by which values records stand together.
export function Groups({ paths, text, error, onChange }: Props) {
  const groups = groupsOf(text);
  const [more, setMore] = useState(false); // a line that nothing is chosen in yet
  const lines = more || groups.length === 0 ? [...groups, { path: "", bucket: "" }] : groups;
  const set = (to: Grouping[]) => {
    setMore(false);
    onChange(groupText(to));
  };
  const choose = (i: number, path: string | null) => {
    if (!path) return set(groups.toSpliced(i, 1));
    const bucket = isTime(paths.find((f) => f.name === path)) ? "month" : "";
    set(groups.toSpliced(i, 1, { path, bucket }));
  };
  return (
    <Input.Wrapper label={i18n.t("Group by")} error={error} labelElement="div">
      <Stack gap={6}>
        {lines.map((g, i) => (
          // biome-ignore lint/suspicious/noArrayIndexKey: the lines are nothing but their order
          <Group key={i} gap={6} wrap="nowrap">
            <Select
              style={{ flex: 1 }}
              aria-label={i18n.t("Group {n}", { n: i + 1 })}
              placeholder={i18n.t("Not at all: one row")}
              data={paths.map((f) => ({ value: f.name, label: f.label }))}
              value={g.path || null}
              searchable
              onChange={(path) => choose(i, path)}
              nothingFoundMessage={i18n.t("No such field")}
            />
            {isTime(paths.find((f) => f.name === g.path)) && (
              <Select
                w={110}
                aria-label={i18n.t("How dates stand together")}
                allowDeselect={false}
                data={[
                  { value: "day", label: i18n.t("by day") },
                  { value: "week", label: i18n.t("by week") },
                  { value: "month", label: i18n.t("by month") },
                  { value: "quarter", label: i18n.t("by quarter") },
                  { value: "year", label: i18n.t("by year") },
                ]}
                value={g.bucket || "day"}
                onChange={(bucket) => set(groups.with(i, { ...g, bucket: bucket ?? "" }))}
              />
            )}
            {g.path && (
              <CloseButton
                aria-label={i18n.t("Remove group {n}", { n: i + 1 })}
                onClick={() => set(groups.toSpliced(i, 1))}
              />
            )}
          </Group>
        ))}
        {groups.length > 0 && !more && groups.length < 8 && (
          <Button size="compact-xs" variant="subtle" style={{ alignSelf: "flex-start" }} onClick={() => setMore(true)}>
            {i18n.t("Group within these")}
          </Button>
        )}
      </Stack>
    </Input.Wrapper>
  );
}
