import { i18n } from "@lingui/core";
import { CloseButton } from "@mantine/core";
import type { Field } from "../../api/types";
import { type Condition, formatFilter, type Group, needsValue, parseFilter } from "../../ui/filter/filter";
import { operatorLabels } from "../../ui/filter/operators";
import { phraseOf } from "../../ui/filter/phrase";
import { useValueText } from "../../ui/useValueText";
import { textOf } from "../../ui/Value";
import classes from "./list.module.css";

interface Props {
  fields: Field[];
  filter: string;
  onChange: (filter: string) => void;
  onEdit: () => void;
}

// FilterChips shows each condition of a filter as a chip that can be removed. A filter that the builder cannot
// represent is one chip.
export function FilterChips({ fields, filter, onChange, onEdit }: Props) {
  const fieldOf = (name: string) => fields.find((f) => f.name === name);
  const kindOf = (name: string) => fieldOf(name)?.kind;
  const parsed = parseFilter(filter, kindOf);
  const parts: (Condition | Group | undefined)[] = parsed?.join === "&&" ? parsed.parts : [parsed];
  const without = (i: number) =>
    parsed?.join === "&&" ? formatFilter({ ...parsed, parts: parsed.parts.toSpliced(i, 1) }, kindOf) : "";
  const renderTerm = (term: Condition | string, position: number) =>
    typeof term === "string" ? (
      term
    ) : (
      <ConditionText key={position} condition={term} field={fieldOf(term.field) as Field} />
    );
  return (
    <ul className={classes.chips} aria-label={i18n.t("Active filters")}>
      {parts.map((part, i) => (
        // biome-ignore lint/suspicious/noArrayIndexKey: chips have no state, and equal conditions may repeat
        <li key={i}>
          <button type="button" onClick={onEdit} title={filter}>
            {part ? phraseOf(part).map(renderTerm) : i18n.t("Advanced condition")}
          </button>
          <CloseButton
            size={24}
            iconSize={14}
            aria-label={i18n.t("Remove condition")}
            onClick={() => onChange(without(i))}
          />
        </li>
      ))}
    </ul>
  );
}

function ConditionText({ condition: { operator, value }, field }: { condition: Condition; field: Field }) {
  const linkTitle = useValueText(field, field.kind === "link" ? value[0] : undefined);
  const textFor = (v: string) => {
    const isDate = (field.kind === "date" && v.length === 10) || field.kind === "instant";
    if (isDate && !Number.isNaN(Date.parse(v))) return textOf(field, v);
    return field.kind === "choice" || field.kind === "choices" ? textOf({ ...field, kind: "choice" }, v) : v;
  };
  const more = value.length > 1 ? ` +${value.length - 1}` : "";
  return (
    <>
      {field.label} {operatorLabels(field)[operator]}{" "}
      {needsValue(operator) && <b>{field.kind === "link" ? linkTitle + more : value.map(textFor).join(", ")}</b>}
    </>
  );
}
