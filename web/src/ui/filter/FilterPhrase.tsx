import type { Field } from "../../api/types";
import { useValueText } from "../useValueText";
import { textOf } from "../Value";
import { type Condition, type Group, needsValue } from "./filter";
import { operatorLabels } from "./operators";
import { phraseOf } from "./phrase";

// FilterPhrase shows a parsed filter, or a part of one, in words.
export function FilterPhrase({ fields, part }: { fields: Field[]; part: Condition | Group }) {
  const renderTerm = (term: Condition | string, position: number) =>
    typeof term === "string" ? (
      term
    ) : (
      <ConditionText key={position} condition={term} field={fields.find((f) => f.name === term.field) as Field} />
    );
  return phraseOf(part).map(renderTerm);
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
