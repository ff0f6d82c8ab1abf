import { i18n } from "@lingui/core";
import { Button, CloseButton, Group, SegmentedControl, Select, Stack, TextInput } from "@mantine/core";
import { useState } from "react";
import type { Field } from "../../api/types";
import { comparablePaths, isPredicate, isSegment, pathOptions, useFilterPaths } from "./allPaths";
import { FilterValue } from "./FilterValue";
import {
  type Condition,
  type Group as Conditions,
  formatFilter,
  isComparison,
  isGroup,
  needsValue,
  type Operator,
  operatorsFor,
  parseFilter,
} from "./filter";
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

function operatorsOf(field: Field, toField?: boolean): Operator[] {
  if (isPredicate(field)) return isSegment(field) ? ["member", "not member"] : ["exists", "not exists"];
  const operators = operatorsFor(field.kind);
  return toField ? [...new Set<Operator>(["==", "!=", ...operators.filter(isComparison)])] : operators;
}

const wideDropdown = { width: "min(24rem, 90vw)", position: "bottom-start" } as const;

function ConditionRow({ entity, fields, condition, onChange, onRemove }: ConditionRowProps) {
  const field = fields.find((f) => f.name === condition.field);
  const labels = operatorLabels(field);
  const others = field ? comparablePaths(field, fields) : [];
  const selectField = (name: string | null) => {
    const next = fields.find((f) => f.name === name);
    if (next) onChange({ field: next.name, operator: operatorsOf(next)[0] as Operator, value: [] });
  };
  const setValue = (value: string[]) => onChange({ ...condition, value });
  const compareWith = (of: Field, toField: boolean) => {
    const operators = operatorsOf(of, toField);
    const operator = operators.includes(condition.operator) ? condition.operator : (operators[0] as Operator);
    onChange({ field: of.name, operator, value: [], toField });
  };
  return (
    <>
      <Group gap={6}>
        <Select
          size="xs"
          w={190}
          aria-label={i18n.t("Field")}
          placeholder={i18n.t("Select a field")}
          {...pathOptions(fields)}
          comboboxProps={wideDropdown}
          value={condition.field || null}
          onChange={selectField}
          nothingFoundMessage={i18n.t("No results")}
        />
        {field && (
          <Select
            size="xs"
            w={150}
            aria-label={i18n.t("Operator for {field}", { field: field.label })}
            data={operatorsOf(field, condition.toField).map((operator) => ({
              value: operator,
              label: labels[operator],
            }))}
            value={condition.operator}
            allowDeselect={false}
            onChange={(operator) => onChange({ ...condition, operator: operator as Operator })}
          />
        )}
        {field && needsValue(condition.operator) && (
          <div className={classes.value}>
            {condition.toField ? (
              <Select
                size="xs"
                aria-label={i18n.t("Value for {field}", { field: field.label })}
                placeholder={i18n.t("Select a field")}
                {...pathOptions(others)}
                comboboxProps={wideDropdown}
                value={condition.value[0] ?? null}
                onChange={(name) => setValue(name ? [name] : [])}
              />
            ) : (
              <FilterValue entity={entity} field={field} condition={condition} onChange={setValue} />
            )}
          </div>
        )}
        {field && needsValue(condition.operator) && others.length > 0 && (
          <Button size="compact-xs" variant="subtle" onClick={() => compareWith(field, !condition.toField)}>
            {condition.toField ? i18n.t("Use a value") : i18n.t("Use a field")}
          </Button>
        )}
        <CloseButton size="sm" aria-label={i18n.t("Remove condition")} onClick={onRemove} />
      </Group>
      {field?.target && isPredicate(field) && (
        <RelatedFilter
          key={field.name}
          entity={field.target}
          label={field.label}
          text={condition.value[0] ?? ""}
          onChange={(text) => setValue([text])}
        />
      )}
    </>
  );
}

// RelatedFilter edits the conditions that a related record must meet.
function RelatedFilter({
  entity,
  label,
  text,
  onChange,
}: {
  entity: string;
  label: string;
  text: string;
  onChange: (text: string) => void;
}) {
  const fields = useFilterPaths(entity).filter((f) => f.kind !== "encrypted");
  const kindOf = (name: string) => fields.find((f) => f.name === name)?.kind;
  const [draft, setDraft] = useState<Conditions>(); // also holds incomplete conditions
  const group = draft && formatFilter(draft, kindOf) === text ? draft : parseFilter(text, kindOf);
  if (!group)
    return <TextInput size="xs" aria-label={label} value={text} onChange={(e) => onChange(e.currentTarget.value)} />;
  const change = (next: Conditions) => {
    setDraft(next);
    onChange(formatFilter(next, kindOf));
  };
  return <FilterGroup entity={entity} fields={fields} group={group} onChange={change} nested />;
}
