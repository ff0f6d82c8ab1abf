import { i18n } from "@lingui/core";
import { Button, Group, Paper, Text, Textarea } from "@mantine/core";
import { useDebouncedCallback } from "@mantine/hooks";
import { useRef, useState } from "react";
import type { Field } from "../../api/types";
import { useEcho } from "../echo";
import { FilterGroup } from "./FilterGroup";
import { type Group as Conditions, read, written } from "./filter";

interface Props {
  entity: string;
  fields: Field[];
  filter: string;
  error?: string; // what the node says of the filter
  onChange: (filter: string, replace: boolean) => void;
}

// FilterPanel builds the filter from lines, with its text beside it. Each follows the other.
export function FilterPanel({ entity, fields, filter, error, onChange }: Props) {
  const kindOf = (name: string) => fields.find((f) => f.name === name)?.kind;
  const [group, setGroup] = useState<Conditions | undefined>(() => begun(read(filter, kindOf), fields));
  const [text, setText] = useState(filter);
  const changed = useRef(false);
  const show = (to: string) => {
    setText(to);
    setGroup(read(to, kindOf));
  };
  const send = (to: string) => {
    onChange(to, changed.current); // the back button takes back all that was done here
    changed.current = true;
  };
  const apply = useDebouncedCallback(useEcho(filter, send, show), 350);
  const build = (to: Conditions) => {
    setGroup(to);
    setText(written(to, kindOf));
    apply(written(to, kindOf));
  };
  const write = (to: string) => {
    show(to);
    apply(to);
  };
  return (
    <Paper withBorder p="sm" component="section" aria-label={i18n.t("Filter")}>
      <Group align="flex-start" gap="md">
        <div style={{ flex: "2 1 26rem" }}>
          {group ? (
            <FilterGroup entity={entity} fields={fields} group={group} onChange={build} />
          ) : (
            <Text size="sm" c="dimmed">
              {i18n.t("This filter says more than lines can show. Change its text, or begin anew.")}
            </Text>
          )}
        </div>
        <div style={{ flex: "1 1 16rem" }}>
          <Textarea
            size="xs"
            label={i18n.t("As text")}
            autosize
            minRows={2}
            maxRows={8}
            spellCheck={false}
            value={text}
            error={error}
            onChange={(e) => write(e.currentTarget.value)}
            styles={{ input: { fontFamily: "var(--mantine-font-family-monospace)" } }}
          />
          <Button mt={6} size="compact-xs" variant="subtle" disabled={text === ""} onClick={() => write("")}>
            {i18n.t("No filter")}
          </Button>
        </div>
      </Group>
    </Paper>
  );
}

// begun has a first line where there is none, so that somebody sees at once how it works.
function begun(group: Conditions | undefined, fields: Field[]): Conditions | undefined {
  const [first] = fields;
  if (!group || group.parts.length > 0 || !first) return group;
  return { ...group, parts: [{ field: "", how: "contains", value: [""] }] };
}
