import { i18n } from "@lingui/core";
import { Button, Group, Paper, Text, Textarea } from "@mantine/core";
import { useDebouncedCallback } from "@mantine/hooks";
import { useRef, useState } from "react";
import type { Field } from "../../api/types";
import { useUrlSync } from "../useUrlSync";
import { useFilterPaths } from "./allPaths";
import { FilterGroup } from "./FilterGroup";
import { type Group as Conditions, formatFilter, parseFilter } from "./filter";

interface Props {
  entity: string;
  fields: Field[]; // offered first; a search also finds the other paths
  filter: string;
  error?: string; // the server's error for this filter
  label?: string;
  delay?: number; // milliseconds between the last input and onChange
  onChange: (filter: string, replace: boolean) => void;
}

// FilterPanel shows the filter builder next to the filter expression and keeps the two in sync.
export function FilterPanel({
  entity,
  fields: listed,
  filter,
  error,
  label = i18n.t("Filter"),
  delay = 350,
  onChange,
}: Props) {
  const fields = useFilterPaths(entity, listed);
  const kindOf = (name: string) => fields.find((f) => f.name === name)?.kind;
  const [group, setGroup] = useState<Conditions | undefined>(() => withStarterRow(parseFilter(filter, kindOf), fields));
  const [text, setText] = useState(filter);
  const hasHistoryEntry = useRef(false);
  const showFilter = (next: string) => {
    setText(next);
    setGroup(parseFilter(next, kindOf));
  };
  const send = (next: string) => {
    onChange(next, hasHistoryEntry.current); // all changes made here share one history entry
    hasHistoryEntry.current = true;
  };
  const applyDebounced = useDebouncedCallback(useUrlSync(filter, send, showFilter), delay);
  const onGroupChange = (next: Conditions) => {
    setGroup(next);
    setText(formatFilter(next, kindOf));
    applyDebounced(formatFilter(next, kindOf));
  };
  const onTextChange = (next: string) => {
    showFilter(next);
    applyDebounced(next);
  };
  return (
    <Paper withBorder p="sm" component="section" aria-label={label}>
      <Group align="flex-start" gap="md">
        <div style={{ flex: "2 1 26rem" }}>
          {group ? (
            <FilterGroup entity={entity} fields={fields} group={group} onChange={onGroupChange} />
          ) : (
            <Text size="sm" c="dimmed">
              {i18n.t("The filter builder cannot show this expression. Edit the expression or clear the filter.")}
            </Text>
          )}
        </div>
        <div style={{ flex: "1 1 16rem" }}>
          <Textarea
            size="xs"
            label={i18n.t("Filter expression")}
            autosize
            minRows={2}
            maxRows={8}
            spellCheck={false}
            value={text}
            error={error}
            onChange={(e) => onTextChange(e.currentTarget.value)}
            styles={{ input: { fontFamily: "var(--mantine-font-family-monospace)" } }}
          />
          <Button mt={6} size="compact-xs" variant="subtle" disabled={text === ""} onClick={() => onTextChange("")}>
            {i18n.t("Clear filter")}
          </Button>
        </div>
      </Group>
    </Paper>
  );
}

// withStarterRow adds a blank condition to an empty filter, to show how the builder works.
function withStarterRow(group: Conditions | undefined, fields: Field[]): Conditions | undefined {
  const [first] = fields;
  if (!group || group.parts.length > 0 || !first) return group;
  return { ...group, parts: [{ field: "", operator: "contains", value: [""] }] };
}
