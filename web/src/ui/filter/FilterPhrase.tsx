import { Suspense } from "react";
import type { Field } from "../../api/types";
import { lazy } from "../lazy";
import { useValueText } from "../useValueText";
import { textOf } from "../Value";
import { isPredicate, isSegment, useFilterPaths } from "./allPaths";
import { type Condition, type Group, needsValue, parseFilter } from "./filter";
import { operatorLabels } from "./operators";
import { phraseOf } from "./phrase";

const SegmentName = lazy(() => import("./SegmentName").then((m) => ({ default: m.SegmentName })));

// FilterPhrase shows a parsed filter, or a part of one, in words.
export function FilterPhrase({ fields, part }: { fields: Field[]; part: Condition | Group }) {
  const renderTerm = (term: Condition | string, position: number) =>
    typeof term === "string" ? term : <ConditionText key={position} condition={term} fields={fields} />;
  return phraseOf(part).map(renderTerm);
}

function ConditionText({
  condition: { field: name, operator, value, toField },
  fields,
}: {
  condition: Condition;
  fields: Field[];
}) {
  const field = fields.find((f) => f.name === name) as Field;
  const isRecord = field.kind === "link" && !toField;
  const linkTitle = useValueText(field, isRecord ? value[0] : undefined);
  const textFor = (v: string) => {
    if (toField) return fields.find((f) => f.name === v)?.label;
    const isDate = (field.kind === "date" && v.length === 10) || field.kind === "instant";
    if (isDate && !Number.isNaN(Date.parse(v))) return textOf(field, v);
    return field.kind === "choice" || field.kind === "choices" ? textOf({ ...field, kind: "choice" }, v) : v;
  };
  if (field.target && isPredicate(field))
    return (
      <>
        {field.label}
        {value[0] && (
          <>
            {" "}
            (<RelatedPhrase entity={field.target} text={value[0]} />)
          </>
        )}
        , <b>{operatorLabels()[operator]}</b>
      </>
    );
  const values = isSegment(field) ? (
    <Suspense>
      <SegmentName name={value[0] ?? ""} />
    </Suspense>
  ) : (
    value.map(textFor).join(", ")
  );
  const more = value.length > 1 ? ` +${value.length - 1}` : "";
  return (
    <>
      {field.label} {operatorLabels(field)[operator]}{" "}
      {needsValue(operator) && <b>{isRecord ? linkTitle + more : values}</b>}
    </>
  );
}

function RelatedPhrase({ entity, text }: { entity: string; text: string }) {
  const fields = useFilterPaths(entity);
  const parsed = parseFilter(text, (name) => fields.find((f) => f.name === name)?.kind);
  return parsed ? <FilterPhrase fields={fields} part={parsed} /> : text;
}
