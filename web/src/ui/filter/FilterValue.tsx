import { i18n } from "@lingui/core";
import { MultiSelect, TagsInput, TextInput } from "@mantine/core";
import { useEntity, useItem } from "../../api/hooks";
import { useReport } from "../../api/lists";
import type { Field } from "../../api/types";
import { DateInput } from "../DateInput";
import { InputLink } from "../InputLink";
import { InputLookup } from "../InputLookup";
import { toDateTimeLocal } from "../inputValue";
import { choiceLabel } from "../labels";
import { titleOf } from "../title";
import { isSegment } from "./allPaths";
import type { Condition } from "./filter";
import { SegmentValue } from "./SegmentValue";

interface Props {
  entity: string;
  field: Field;
  condition: Condition;
  onChange: (value: string[]) => void;
}

// FilterValue is the input for the value of a condition.
export function FilterValue({ entity, field, condition, onChange }: Props) {
  const [value = ""] = condition.value;
  const label = i18n.t("Value for {field}", { field: field.label });
  if (isSegment(field)) return <SegmentValue label={label} value={value} onChange={onChange} />;
  if (field.lookup)
    return (
      <InputLookup
        size="xs"
        aria-label={label}
        lookup={field.lookup}
        value={value}
        onChange={(key) => onChange([key])}
      />
    );
  switch (field.kind) {
    case "choice":
    case "choices":
      return <ChoiceValue entity={entity} label={label} field={field} condition={condition} onChange={onChange} />;
    case "link":
      return field.target ? <LinkValue label={label} field={field} id={value} onChange={onChange} /> : null;
    case "date":
      return <DateInput size="xs" aria-label={label} value={value} onChange={(date) => onChange([date])} />;
    case "instant":
      return (
        <DateInput
          size="xs"
          withTime
          aria-label={label}
          value={Number.isNaN(Date.parse(value)) ? "" : toDateTimeLocal(new Date(value))}
          onChange={(date) => onChange([date && new Date(date).toISOString()])}
        />
      );
    default:
  }
  return (
    <TextInput
      size="xs"
      inputMode={field.kind === "integer" || field.kind === "decimal" ? "decimal" : undefined}
      aria-label={label}
      value={value}
      onChange={(e) => onChange([e.currentTarget.value])}
    />
  );
}

// ChoiceValue offers the field's options or, if it defines none, the values in use.
function ChoiceValue({ entity, label, field, condition, onChange }: Props & { label: string }) {
  const known = field.options?.map((o) => o.value) ?? [];
  const freeForm = known.length === 0 && field.kind === "choice";
  const report = useReport({ entity, filter: "", group: field.name, measure: "count" }, freeForm);
  const values = freeForm ? (report.data?.rows.map(([value]) => String(value ?? "")).filter(Boolean) ?? []) : known;
  const common = {
    size: "xs",
    "aria-label": label,
    value: condition.value.filter(Boolean),
    maxValues: field.kind === "choices" ? 1 : undefined,
    onChange,
  };
  if (values.length === 0) return <TagsInput {...common} />;
  const data = [...new Set([...values, ...common.value])].map((value) => ({ value, label: choiceLabel(field, value) }));
  return <MultiSelect {...common} data={data} searchable />;
}

function LinkValue({
  label,
  field,
  id,
  onChange,
}: {
  label: string;
  field: Field;
  id: string;
  onChange: Props["onChange"];
}) {
  const target = field.target ?? "";
  const known = useItem(target, id);
  const entity = useEntity(target);
  const title = known.data && entity && titleOf(entity, known.data);
  return (
    <InputLink
      key={title}
      aria-label={label}
      name={field.name}
      target={target}
      value={id ? { id, title: title ?? "…" } : null}
      onChange={(selected) => onChange(selected ? [selected.id] : [])}
    />
  );
}
