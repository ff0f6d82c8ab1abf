import { i18n } from "@lingui/core";
import { Button, CloseButton, Group, Input, Select, Stack, TextInput } from "@mantine/core";
import type { Field } from "../../api/types";
import { type Fn, type Measure, measuresOf, measureText } from "../../ui/report/measures";
import { isTime } from "./Groups";

interface Props {
  paths: Field[];
  text?: string;
  error?: string;
  onChange: (text: string) => void;
}

const formula = "="; // no field is called that

// Measures chooses what is counted or added up: a field, or a formula of fields.
export function Measures({ paths, text, error, onChange }: Props) {
  const measures = measuresOf(text);
  const set = (to: Measure[]) => onChange(measureText(to));
  return (
    <Input.Wrapper label={i18n.t("What is counted")} error={error} labelElement="div">
      <Stack gap={6}>
        {measures.map((m, i) => (
          <Line
            // biome-ignore lint/suspicious/noArrayIndexKey: the lines are nothing but their order
            key={i}
            n={i + 1}
            paths={paths}
            measure={m}
            onChange={(to) => set(measures.with(i, to))}
            onRemove={measures.length > 1 ? () => set(measures.toSpliced(i, 1)) : undefined}
          />
        ))}
        <Button
          size="compact-xs"
          variant="subtle"
          style={{ alignSelf: "flex-start" }}
          onClick={() => set([...measures, next(measures, paths)])}
        >
          {i18n.t("Count something else too")}
        </Button>
      </Stack>
    </Input.Wrapper>
  );
}

// next is a measure that is not there yet.
function next(measures: Measure[], paths: Field[]): Measure {
  const free = numbers(paths).find((f) => !measures.some((m) => m.of === f.name));
  return free ? { fn: "sum", of: free.name, name: "" } : { fn: "count", of: "", name: `count_${measures.length + 1}` };
}

const numbers = (paths: Field[]) => paths.filter((f) => f.kind === "integer" || f.kind === "decimal");

interface LineProps {
  n: number;
  paths: Field[];
  measure: Measure;
  onChange: (measure: Measure) => void;
  onRemove?: () => void;
}

function Line({ n, paths, measure: m, onChange, onRemove }: LineProps) {
  const possible =
    m.fn === "min" || m.fn === "max" ? paths.filter((f) => isTime(f) || numbers([f])[0]) : numbers(paths);
  const written = m.of !== "" && !possible.some((f) => f.name === m.of);
  const turn = (fn: Fn) => {
    if (fn === "count") return onChange({ fn, of: "", name: m.name });
    onChange({ ...m, fn, of: m.of || possible[0]?.name || "0" });
  };
  return (
    <Group gap={6} align="flex-start">
      <Select
        w={170}
        aria-label={i18n.t("How number {n} is made", { n })}
        allowDeselect={false}
        data={[
          { value: "count", label: i18n.t("Number of records") },
          { value: "sum", label: i18n.t("Sum of") },
          { value: "avg", label: i18n.t("Average of") },
          { value: "min", label: i18n.t("Least of") },
          { value: "max", label: i18n.t("Most of") },
        ]}
        value={m.fn}
        onChange={(fn) => turn(fn as Fn)}
      />
      {m.fn !== "count" && (
        <Select
          w={180}
          aria-label={i18n.t("Of what number {n} is made", { n })}
          allowDeselect={false}
          searchable
          data={[
            ...possible.map((f) => ({ value: f.name, label: f.label })),
            { value: formula, label: i18n.t("A formula…") },
          ]}
          value={written ? formula : m.of}
          onChange={(of) => onChange({ ...m, of: of === formula ? `${m.of}*1` : (of ?? m.of) })}
        />
      )}
      {written && (
        <TextInput
          style={{ flex: "1 1 12rem" }}
          aria-label={i18n.t("Formula of number {n}", { n })}
          placeholder="amount*probability*0.01"
          spellCheck={false}
          value={m.of}
          onChange={(e) => onChange({ ...m, of: e.currentTarget.value || " " })}
          styles={{ input: { fontFamily: "var(--mantine-font-family-monospace)" } }}
        />
      )}
      {onRemove && <CloseButton mt={4} aria-label={i18n.t("Remove number {n}", { n })} onClick={onRemove} />}
    </Group>
  );
}
