import { i18n } from "@lingui/core";
import { Button, CloseButton, Group, SegmentedControl, Select, Stack } from "@mantine/core";
import type { Field } from "../../api/types";
import { FilterValue } from "./FilterValue";
import { type Condition, type Group as Conditions, isGroup, needsValue, type Operator, operatorsFor } from "./filter";
import classes from "./filter.module.css";
import { operatorLabels } from "./operators";

interface Props {
  entity: string;
  fields: Field[];
  group: Conditions;
  onChange: (group: Conditions) => void;
  nested?: boolean;
}

const emptyCondition: Condition = { field: "", operator: "contains", value: [""] };

export function FilterGroup({ entity, fields, group, onChange, nested }: Props) {
  const setParts = (parts: Conditions["parts"]) => onChange({ ...group, parts });
  return (
    <Stack gap={6} role="group" aria-label={i18n.t("Conditions")} className={nested ? classes.inner : undefined}>
      {group.parts.length > 1 && (
        <SegmentedControl
          size="xs"
          style={{ alignSelf: "flex-start" }}
          aria-label={i18n.t("Condition logic")}
          data={[
            { value: "&&", label: i18n.t("Match all") },
            { value: "||", label: i18n.t("Match any") },
          ]}
          value={group.join}
          onChange={(join) => onChange({ ...group, join: join as Conditions["join"] })}
        />
      )}
      {group.parts.map((part, i) => {
        const replace = (next: Condition | Conditions) => setParts(group.parts.with(i, next));
        const remove = () => setParts(group.parts.toSpliced(i, 1));
        const key = `${i}/${group.parts.length}`;
        return isGroup(part) ? (
          <Group key={key} gap={4} wrap="nowrap" align="flex-start">
            <FilterGroup entity={entity} fields={fields} group={part} onChange={replace} nested />
            <CloseButton size="sm" aria-label={i18n.t("Remove group")} onClick={remove} />
          </Group>
        ) : (
          <ConditionRow
            key={key}
            entity={entity}
            fields={fields}
            condition={part}
            onChange={replace}
            onRemove={remove}
          />
        );
      })}
      <Group gap={6}>
        <Button size="compact-xs" variant="subtle" onClick={() => setParts([...group.parts, emptyCondition])}>
          {i18n.t("Add condition")}
        </Button>
        {!nested && (
          <Button
            size="compact-xs"
            variant="subtle"
            onClick={() =>
              setParts([
                ...group.parts,
                { join: group.join === "&&" ? "||" : "&&", parts: [emptyCondition, emptyCondition] },
              ])
            }
          >
            {i18n.t("Add group")}
          </Button>
        )}
      </Group>
    </Stack>
  );
}

interface ConditionRowProps {
  entity: string;
  fields: Field[];
  condition: Condition;
  onChange: (condition: Condition) => void;
  onRemove: () => void;
}

function ConditionRow({ entity, fields, condition, onChange, onRemove }: ConditionRowProps) {
  const field = fields.find((f) => f.name === condition.field);
  const labels = operatorLabels(field);
  const selectField = (name: string | null) => {
    const next = fields.find((f) => f.name === name);
    if (next) onChange({ field: next.name, operator: operatorsFor(next.kind)[0] as Operator, value: [] });
  };
  return (
    <Group gap={6}>
      <Select
        size="xs"
        w={190}
        searchable
        aria-label={i18n.t("Field")}
        placeholder={i18n.t("Select a field")}
        data={fields.map((f) => ({ value: f.name, label: f.label }))}
        value={condition.field || null}
        onChange={selectField}
        nothingFoundMessage={i18n.t("No results")}
      />
      {field && (
        <Select
          size="xs"
          w={150}
          aria-label={i18n.t("Operator for {field}", { field: field.label })}
          data={operatorsFor(field.kind).map((operator) => ({ value: operator, label: labels[operator] }))}
          value={condition.operator}
          allowDeselect={false}
          onChange={(operator) => onChange({ ...condition, operator: operator as Operator })}
        />
      )}
      {field && needsValue(condition.operator) && (
        <div className={classes.value}>
          <FilterValue
            entity={entity}
            field={field}
            condition={condition}
            onChange={(value) => onChange({ ...condition, value })}
          />
        </div>
      )}
      <CloseButton size="sm" aria-label={i18n.t("Remove condition")} onClick={onRemove} />
    </Group>
  );
}
