import { i18n } from "@lingui/core";
import { MultiSelect, TagsInput, TextInput } from "@mantine/core";
import { useEntity, useItem } from "../../api/hooks";
import { useReport } from "../../api/lists";
import type { Field } from "../../api/types";
import { latest, localMinute } from "../entry";
import { InputLink } from "../InputLink";
import { choiceOf } from "../labels";
import { titleOf } from "../title";
import type { Condition } from "./filter";

interface Props {
  entity: string;
  field: Field;
  condition: Condition;
  onChange: (value: string[]) => void;
}

// FilterValue takes what a field is compared with.
export function FilterValue({ entity, field, condition, onChange }: Props) {
  const [value = ""] = condition.value;
  const label = i18n.t("Value of {field}", { field: field.label });
  switch (field.kind) {
    case "choice":
    case "choices":
      return <ChoiceValue entity={entity} label={label} field={field} condition={condition} onChange={onChange} />;
    case "link":
      return field.target ? <LinkValue label={label} field={field} id={value} onChange={onChange} /> : null;
    case "instant":
      return (
        <TextInput
          size="xs"
          type="datetime-local"
          max={latest.instant}
          aria-label={label}
          value={Number.isNaN(Date.parse(value)) ? "" : localMinute(new Date(value))}
          onChange={(e) => onChange([e.currentTarget.value && new Date(e.currentTarget.value).toISOString()])}
        />
      );
    default:
  }
  return (
    <TextInput
      size="xs"
      type={field.kind === "date" ? "date" : "text"}
      max={latest[field.kind]}
      inputMode={field.kind === "integer" || field.kind === "decimal" ? "decimal" : undefined}
      aria-label={label}
      value={value}
      onChange={(e) => onChange([e.currentTarget.value])}
    />
  );
}

// ChoiceValue offers the options of the field, or the values that there are where it has none.
function ChoiceValue({ entity, label, field, condition, onChange }: Props & { label: string }) {
  const known = field.options?.map((o) => o.value) ?? [];
  const open = known.length === 0 && field.kind === "choice";
  const report = useReport({ entity, filter: "", group: field.name, measure: "count" }, open);
  const values = open ? (report.data?.rows.map(([value]) => String(value ?? "")).filter(Boolean) ?? []) : known;
  const common = {
    size: "xs",
    "aria-label": label,
    value: condition.value.filter(Boolean),
    maxValues: field.kind === "choices" ? 1 : undefined,
    onChange,
  };
  if (values.length === 0) return <TagsInput {...common} />;
  const data = [...new Set([...values, ...common.value])].map((value) => ({ value, label: choiceOf(field, value) }));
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
      typed={id ? { id, title: title ?? "…" } : null}
      onType={(to) => onChange(to ? [to.id] : [])}
    />
  );
}
