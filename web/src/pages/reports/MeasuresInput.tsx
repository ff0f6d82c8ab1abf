import { i18n } from "@lingui/core";
import { Button, CloseButton, Group, Input, Select, Stack } from "@mantine/core";
import type { Field } from "../../api/types";
import { formatMeasures, formulaOf, type Measure, parseMeasures, type WindowFn } from "../../ui/report/measures";
import { ConditionButton } from "./ConditionButton";
import { FormulaInput, formulaOption } from "./FormulaInput";
import { fieldOrFormulaOptions, isDateOrInstant, isNumber } from "./GroupByInput";

interface Props {
  entity: string;
  paths: Field[];
  text?: string;
  error?: string;
  onChange: (text: string) => void;
}

// MeasuresInput selects a report's metrics: each aggregates a field or a formula.
export function MeasuresInput({ entity, paths, text, error, onChange }: Props) {
  const measures = parseMeasures(text);
  const setMeasures = (updated: Measure[]) => onChange(formatMeasures(updated));
  return (
    <Input.Wrapper label={i18n.t("Metrics")} error={error} labelElement="div">
      <Stack gap="xs">
        {measures.map((m, i) => (
          <MeasureRow
            // biome-ignore lint/suspicious/noArrayIndexKey: rows are identified only by position
            key={i}
            n={i + 1}
            entity={entity}
            paths={paths}
            measure={m}
            onChange={(updated) => setMeasures(measures.with(i, updated))}
            onRemove={measures.length > 1 ? () => setMeasures(measures.toSpliced(i, 1)) : undefined}
          />
        ))}
        <Button
          size="compact-xs"
          variant="subtle"
          style={{ alignSelf: "flex-start" }}
          onClick={() => setMeasures([...measures, unusedMeasure(measures, paths)])}
        >
          {i18n.t("Add metric")}
        </Button>
      </Stack>
    </Input.Wrapper>
  );
}

// unusedMeasure returns a measure that the report does not have yet.
function unusedMeasure(measures: Measure[], paths: Field[]): Measure {
  const unusedField = paths.find(
    (f) => isNumber(f) && !f.name.includes(".") && !measures.some((m) => m.expression === f.name),
  );
  return unusedField
    ? { fn: "sum", expression: unusedField.name, name: "" }
    : { fn: "count", expression: "", name: `count_${measures.length + 1}` };
}

// argumentsOf returns the fields that a function accepts.
const argumentsOf = (fn: Measure["fn"], paths: Field[]) =>
  paths.filter(
    (f) =>
      (fn === "count_distinct" && f.kind !== "choices") ||
      isNumber(f) ||
      (isDateOrInstant(f) && (fn === "min" || fn === "max")),
  );

// withFunction changes the function of a measure, and keeps its argument if possible.
function withFunction(m: Measure, fn: Measure["fn"], paths: Field[]): Measure {
  if (fn === m.fn) return m;
  if (fn === "formula") return { ...m, fn, expression: `${formulaOf(m)} / count` };
  if (fn === "count") return { ...m, fn, expression: "" };
  const fields = argumentsOf(fn, paths);
  const current = paths.find((f) => f.name === m.expression);
  const keep = current ? fields.includes(current) : m.fn !== "formula" && m.expression !== "";
  return { ...m, fn, expression: keep ? m.expression : (fields[0]?.name ?? "0") };
}

// aliasOf turns a text into a valid column name.
const aliasOf = (text: string) =>
  text
    .normalize("NFD")
    .toLowerCase()
    .replace(/\s+/g, "_")
    .replace(/^[^a-z]+|\W/g, "");

interface MeasureRowProps {
  n: number;
  entity: string;
  paths: Field[];
  measure: Measure;
  onChange: (measure: Measure) => void;
  onRemove?: () => void;
}

function MeasureRow({ n, entity, paths, measure: m, onChange, onRemove }: MeasureRowProps) {
  const fields = argumentsOf(m.fn, paths);
  const isFormula = m.fn === "formula" || (m.expression !== "" && !fields.some((f) => f.name === m.expression));
  return (
    <Stack gap={4}>
      <Group gap={6} wrap="nowrap">
        <Select
          w={170}
          aria-label={i18n.t("Function for metric {n}", { n })}
          allowDeselect={false}
          data={[
            { value: "count", label: i18n.t("Record count") },
            { value: "count_distinct", label: i18n.t("Distinct count of") },
            { value: "sum", label: i18n.t("Sum of") },
            { value: "avg", label: i18n.t("Average of") },
            { value: "median", label: i18n.t("Median of") },
            { value: "percentile", label: i18n.t("Percentile") },
            { value: "min", label: i18n.t("Minimum of") },
            { value: "max", label: i18n.t("Maximum of") },
            { value: "formula", label: i18n.t("Formula…") },
          ]}
          value={m.fn}
          onChange={(fn) => onChange(withFunction(m, fn as Measure["fn"], paths))}
        />
        {m.fn === "percentile" && (
          <FormulaInput
            w={64}
            inputMode="decimal"
            aria-label={i18n.t("Percentile")}
            value={m.percent ?? ""}
            onChange={(percent) => percent && onChange({ ...m, percent: percent.replace(",", ".") })}
          />
        )}
        {m.fn !== "count" && m.fn !== "formula" && (
          <Select
            flex={1}
            aria-label={i18n.t("Field for metric {n}", { n })}
            allowDeselect={false}
            {...fieldOrFormulaOptions(fields)}
            value={isFormula ? formulaOption : m.expression}
            onChange={(path) =>
              path && onChange({ ...m, expression: path === formulaOption ? `${m.expression}*1` : path })
            }
          />
        )}
        {onRemove && <CloseButton ml="auto" aria-label={i18n.t("Remove metric {n}", { n })} onClick={onRemove} />}
      </Group>
      {isFormula && (
        <FormulaInput
          aria-label={i18n.t("Formula for metric {n}", { n })}
          value={m.expression}
          onChange={(expression) => expression && onChange({ ...m, expression })}
        />
      )}
      <Group gap={6}>
        <Select
          size="xs"
          w={170}
          aria-label={i18n.t("Show metric {n} as", { n })}
          allowDeselect={false}
          data={[
            { value: "", label: i18n.t("Value") },
            { value: "share", label: i18n.t("% of total") },
            { value: "running", label: i18n.t("Running total") },
            { value: "previous", label: i18n.t("Previous period") },
            { value: "change", label: i18n.t("% change") },
            { value: "retention", label: i18n.t("Cohort retention") },
          ]}
          value={m.window ?? ""}
          onChange={(window) => onChange({ ...m, window: (window as WindowFn) || undefined })}
        />
        <FormulaInput
          size="xs"
          w={120}
          aria-label={i18n.t("Label for metric {n}", { n })}
          placeholder={i18n.t("Label")}
          value={m.name}
          onChange={(name) => onChange({ ...m, name: aliasOf(name) })}
        />
        {m.fn !== "formula" && (
          <ConditionButton
            entity={entity}
            fields={paths}
            condition={m.where}
            onChange={(where) => onChange({ ...m, where })}
          />
        )}
      </Group>
    </Stack>
  );
}
