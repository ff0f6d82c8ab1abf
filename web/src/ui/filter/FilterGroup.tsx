import { i18n } from "@lingui/core";
import { Button, CloseButton, Group, SegmentedControl, Select, Stack } from "@mantine/core";
import type { Field } from "../../api/types";
import { FilterValue } from "./FilterValue";
import { asks, type Condition, type Group as Conditions, type How, howsOf, isGroup } from "./filter";
import classes from "./filter.module.css";

interface Props {
  entity: string;
  fields: Field[];
  group: Conditions;
  onChange: (group: Conditions) => void;
  inner?: boolean;
}

const empty: Condition = { field: "", how: "contains", value: [""] };

export function FilterGroup({ entity, fields, group, onChange, inner }: Props) {
  const set = (parts: Conditions["parts"]) => onChange({ ...group, parts });
  return (
    <Stack gap={6} role="group" aria-label={i18n.t("Conditions")} className={inner ? classes.inner : undefined}>
      {group.parts.length > 1 && (
        <SegmentedControl
          size="xs"
          style={{ alignSelf: "flex-start" }}
          aria-label={i18n.t("How many must hold")}
          data={[
            { value: "&&", label: i18n.t("All hold") },
            { value: "||", label: i18n.t("One holds at least") },
          ]}
          value={group.join}
          onChange={(join) => onChange({ ...group, join: join as Conditions["join"] })}
        />
      )}
      {group.parts.map((part, i) => {
        const replace = (to: Condition | Conditions) => set(group.parts.with(i, to));
        const without = () => set(group.parts.toSpliced(i, 1));
        const key = `${i}/${group.parts.length}`;
        return isGroup(part) ? (
          <Group key={key} gap={4} wrap="nowrap" align="flex-start">
            <FilterGroup entity={entity} fields={fields} group={part} onChange={replace} inner />
            <CloseButton size="sm" aria-label={i18n.t("Remove the group")} onClick={without} />
          </Group>
        ) : (
          <Line key={key} entity={entity} fields={fields} condition={part} onChange={replace} onRemove={without} />
        );
      })}
      <Group gap={6}>
        <Button size="compact-xs" variant="subtle" onClick={() => set([...group.parts, empty])}>
          {i18n.t("Add a condition")}
        </Button>
        {!inner && (
          <Button
            size="compact-xs"
            variant="subtle"
            onClick={() => set([...group.parts, { join: group.join === "&&" ? "||" : "&&", parts: [empty, empty] }])}
          >
            {i18n.t("Add a group")}
          </Button>
        )}
      </Group>
    </Stack>
  );
}

interface LineProps {
  entity: string;
  fields: Field[];
  condition: Condition;
  onChange: (condition: Condition) => void;
  onRemove: () => void;
}

function Line({ entity, fields, condition, onChange, onRemove }: LineProps) {
  const field = fields.find((f) => f.name === condition.field);
  const names = hows(field);
  const choose = (name: string | null) => {
    const to = fields.find((f) => f.name === name);
    if (to) onChange({ field: to.name, how: howsOf(to.kind)[0] as How, value: [] });
  };
  return (
    <Group gap={6}>
      <Select
        size="xs"
        w={190}
        searchable
        aria-label={i18n.t("Field")}
        placeholder={i18n.t("Choose a field")}
        data={fields.map((f) => ({ value: f.name, label: f.label }))}
        value={condition.field || null}
        onChange={choose}
        nothingFoundMessage={i18n.t("No such field")}
      />
      {field && (
        <Select
          size="xs"
          w={150}
          aria-label={i18n.t("How {field} is compared", { field: field.label })}
          data={howsOf(field.kind).map((how) => ({ value: how, label: names[how] }))}
          value={condition.how}
          allowDeselect={false}
          onChange={(how) => onChange({ ...condition, how: how as How })}
        />
      )}
      {field && asks(condition.how) && (
        <div className={classes.value}>
          <FilterValue
            entity={entity}
            field={field}
            condition={condition}
            onChange={(value) => onChange({ ...condition, value })}
          />
        </div>
      )}
      <CloseButton size="sm" aria-label={i18n.t("Remove the condition")} onClick={onRemove} />
    </Group>
  );
}

function hows(field?: Field): Record<How, string> {
  const time = field?.kind === "date" || field?.kind === "instant";
  return {
    "==": i18n.t("is"),
    "!=": i18n.t("is not"),
    "<": time ? i18n.t("is before") : i18n.t("is less than"),
    "<=": time ? i18n.t("is until") : i18n.t("is at most"),
    ">": time ? i18n.t("is after") : i18n.t("is more than"),
    ">=": time ? i18n.t("is from") : i18n.t("is at least"),
    contains: i18n.t("contains"),
    lacks: i18n.t("does not contain"),
    startsWith: i18n.t("begins with"),
    endsWith: i18n.t("ends with"),
    in: i18n.t("is one of"),
    "not in": i18n.t("is none of"),
    has: i18n.t("has"),
    "has not": i18n.t("has not"),
    yes: i18n.t("is yes"),
    no: i18n.t("is not yes"),
    empty: i18n.t("is empty"),
    filled: i18n.t("is filled in"),
  };
}
