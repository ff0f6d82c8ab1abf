import { i18n } from "@lingui/core";
import { Button, CloseButton, Group, Input, Select, Stack, TextInput } from "@mantine/core";
import type { Field } from "../../api/types";
import { type Aggregate, formatMeasures, type Measure, parseMeasures } from "../../ui/report/measures";
import { isDateOrInstant } from "./GroupByInput";

interface Props {
  paths: Field[];
  text?: string;
  error?: string;
  onChange: (text: string) => void;
}

const formulaOption = "="; // option value for a formula; no field can have this name

// MeasuresInput selects a report's metrics: each aggregates a field or a formula.
export function MeasuresInput({ paths, text, error, onChange }: Props) {
  const measures = parseMeasures(text);
  const setMeasures = (updated: Measure[]) => onChange(formatMeasures(updated));
  return (
    <Input.Wrapper label={i18n.t("Metrics")} error={error} labelElement="div">
      <Stack gap={6}>
        {measures.map((m, i) => (
          <MeasureRow
            // biome-ignore lint/suspicious/noArrayIndexKey: rows are identified only by position
            key={i}
            n={i + 1}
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
  const unusedField = numericFields(paths).find((f) => !measures.some((m) => m.expression === f.name));
  return unusedField
    ? { fn: "sum", expression: unusedField.name, name: "" }
    : { fn: "count", expression: "", name: `count_${measures.length + 1}` };
}

const numericFields = (paths: Field[]) => paths.filter((f) => f.kind === "integer" || f.kind === "decimal");

interface MeasureRowProps {
  n: number;
  paths: Field[];
  measure: Measure;
  onChange: (measure: Measure) => void;
  onRemove?: () => void;
}

function MeasureRow({ n, paths, measure: m, onChange, onRemove }: MeasureRowProps) {
  const eligibleFields =
    m.fn === "min" || m.fn === "max"
      ? paths.filter((f) => isDateOrInstant(f) || numericFields([f])[0])
      : numericFields(paths);
  const isFormula = m.expression !== "" && !eligibleFields.some((f) => f.name === m.expression);
  const setFn = (fn: Aggregate) => {
    if (fn === "count") return onChange({ fn, expression: "", name: m.name });
    onChange({ ...m, fn, expression: m.expression || eligibleFields[0]?.name || "0" });
  };
  return (
    <Group gap={6} align="flex-start">
      <Select
        w={170}
        aria-label={i18n.t("Function for metric {n}", { n })}
        allowDeselect={false}
        data={[
          { value: "count", label: i18n.t("Record count") },
          { value: "sum", label: i18n.t("Sum of") },
          { value: "avg", label: i18n.t("Average of") },
          { value: "min", label: i18n.t("Minimum of") },
          { value: "max", label: i18n.t("Maximum of") },
        ]}
        value={m.fn}
        onChange={(fn) => setFn(fn as Aggregate)}
      />
      {m.fn !== "count" && (
        <Select
          w={180}
          aria-label={i18n.t("Field for metric {n}", { n })}
          allowDeselect={false}
          searchable
          data={[
            ...eligibleFields.map((f) => ({ value: f.name, label: f.label })),
            { value: formulaOption, label: i18n.t("Formula…") },
          ]}
          value={isFormula ? formulaOption : m.expression}
          onChange={(selection) =>
            onChange({
              ...m,
              expression: selection === formulaOption ? `${m.expression}*1` : (selection ?? m.expression),
            })
          }
        />
      )}
      {isFormula && (
        <TextInput
          style={{ flex: "1 1 12rem" }}
          aria-label={i18n.t("Formula for metric {n}", { n })}
          placeholder="amount*probability*0.01"
          spellCheck={false}
          value={m.expression}
          onChange={(e) => onChange({ ...m, expression: e.currentTarget.value || " " })}
          styles={{ input: { fontFamily: "var(--mantine-font-family-monospace)" } }}
        />
      )}
      {onRemove && <CloseButton mt={4} aria-label={i18n.t("Remove metric {n}", { n })} onClick={onRemove} />}
    </Group>
  );
}
