import { i18n } from "@lingui/core";
import { Button, CloseButton, Group, Select } from "@mantine/core";
import { useState } from "react";
import type { Entity, Field } from "../../api/types";
import { InputLink } from "../../ui/InputLink";
import { InputLookup } from "../../ui/InputLookup";
import { isDateField } from "../../ui/Rows";
import { useValueText } from "../../ui/useValueText";
import { choicesOf, including, isRecordId, isRelativeDate, toChoice } from "./choices";
import { DurationInput, TemplateInput } from "./inputs";

type Values = Record<string, string>;

const writableFields = (entity: Entity) =>
  entity.fields.filter((f) => !f.retired && !f.read_only && !f.series && f.kind !== "encrypted" && f.kind !== "file");

// initialValues returns the values to start from in a step that creates a record of target for a record of source.
export function initialValues(source: Entity, target: Entity): Values {
  const owner = source.fields.some((f) => f.name === "owner") ? "{{ owner }}" : "";
  if (target.name === "activity") return { kind: "task", subject: "", due_date: "now+1d", owner };
  const required = writableFields(target).filter((f) => f.required && !f.default);
  return Object.fromEntries(required.map((f) => [f.name, initialValue(source, target, f)]));
}

function initialValue(source: Entity, target: Entity, field: Field): string {
  if (field.target === source.name && source.name !== target.name) return "{{ id }}";
  return isDateField(field) ? "now" : "";
}

interface Props {
  source: Entity; // of the record that the workflow runs on
  target: Entity; // of the record that the step writes
  values?: Values;
  onChange: (values: Values) => void;
}

// ValuesInput edits the fields that a step sets.
export function ValuesInput({ source, target, values = {}, onChange }: Props) {
  const fieldOf = (name: string): Field =>
    target.fields.find((f) => f.name === name) ?? { id: 0, name, label: name, kind: "text" };
  const [search, setSearch] = useState("");
  const entries = Object.entries(values);
  return (
    <>
      {entries.map(([name, value], i) => (
        <Group key={`${target.name}.${name}`} gap={4} wrap="nowrap" align="start">
          <ValueInput
            source={source}
            field={fieldOf(name)}
            value={value}
            onChange={(next) => onChange({ ...values, [name]: next })}
          />
          <CloseButton
            mt={24}
            aria-label={i18n.t("Remove {name}", { name: fieldOf(name).label })}
            onClick={() => onChange(Object.fromEntries(entries.toSpliced(i, 1)))}
          />
        </Group>
      ))}
      <Select
        aria-label={i18n.t("Add a field to set")}
        placeholder={i18n.t("Add a field to set")}
        data={writableFields(target)
          .filter((f) => !(f.name in values))
          .map(toChoice)}
        value={null}
        searchValue={search}
        onSearchChange={setSearch}
        onOptionSubmit={() => setSearch("")}
        onChange={(name) => name && onChange({ ...values, [name]: initialValue(source, target, fieldOf(name)) })}
        nothingFoundMessage={i18n.t("No results")}
        searchable
      />
    </>
  );
}

interface ValueProps {
  field: Field;
  value: string;
  onChange: (value: string) => void;
}

// pickerFor returns the picker for a kind of field, the values that it can show, and its initial value.
function pickerFor(field: Field) {
  if (isDateField(field)) return { Picker: DatePicker, shows: isRelativeDate, initial: "now" };
  if (field.kind === "link") return { Picker: LinkPicker, shows: (v: string) => !v || isRecordId(v), initial: "" };
  if (field.lookup) return { Picker: LookupPicker, shows: (v: string) => !v.includes("{{"), initial: "" };
  if (field.kind === "bool" || (field.kind === "choice" && field.options?.length))
    return { Picker: ChoicePicker, shows: (v: string) => !v.includes("{{"), initial: "" };
}

function ValueInput({ source, ...props }: ValueProps & { source: Entity }) {
  const { field, value, onChange } = props;
  const picker = pickerFor(field);
  const [isTemplate, setTemplate] = useState(!picker?.shows(value));
  const toggle = () => {
    if (!isTemplate)
      onChange(""); // an inserted field must not be appended to the picked value
    else if (picker && !picker.shows(value)) onChange(picker.initial);
    setTemplate(!isTemplate);
  };
  return (
    <div style={{ flex: 1, minWidth: 0 }}>
      {picker && !isTemplate ? (
        <picker.Picker {...props} />
      ) : (
        <TemplateInput
          entity={source}
          label={field.label}
          placeholder={i18n.t("(empty)")}
          value={value}
          onChange={onChange}
        />
      )}
      {picker && (
        <Button size="compact-xs" variant="subtle" mt={2} onClick={toggle}>
          {isTemplate ? i18n.t("Pick a value") : i18n.t("Use text or another field")}
        </Button>
      )}
    </div>
  );
}

const DatePicker = ({ field, value, onChange }: ValueProps) => (
  <DurationInput
    label={field.label}
    directions={[i18n.t("before this step runs"), i18n.t("after this step runs")]}
    value={value.slice("now".length) || "0d"}
    onChange={(offset) => onChange(offset.startsWith("-") ? `now${offset}` : `now+${offset}`)}
  />
);

const LookupPicker = ({ field, ...props }: ValueProps) => (
  <InputLookup label={field.label} lookup={field.lookup ?? ""} {...props} />
);

function LinkPicker({ field, value, onChange }: ValueProps) {
  const title = useValueText(field, value || undefined);
  return (
    <InputLink
      label={field.label}
      name={field.name}
      target={field.target ?? ""}
      value={value ? { id: value, title } : null}
      onChange={(record) => onChange(record?.id ?? "")}
    />
  );
}

function ChoicePicker({ field, value, onChange }: ValueProps) {
  const choices =
    field.options?.map((o) => ({ value: o.value, label: o.label ?? o.value })) ??
    choicesOf({ true: i18n.t("Yes"), false: i18n.t("No") });
  return (
    <Select
      label={field.label}
      placeholder={i18n.t("(empty)")}
      data={including(choices, value)}
      value={value || null}
      onChange={(next) => onChange(next ?? "")}
      searchable
      clearable
    />
  );
}
