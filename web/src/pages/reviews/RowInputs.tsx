import { Stack } from "@mantine/core";
import { useItem } from "../../api/hooks";
import type { Op } from "../../api/reviews";
import type { Entity, Field } from "../../api/types";
import { Input } from "../../ui/Input";
import { type InputValue, toInputValue, validateInput } from "../../ui/inputValue";
import { inGroup } from "../../ui/stages";

interface Props {
  entity: Entity;
  field: Field;
  rows: Op[];
  typed: Record<string, InputValue>; // by record ID
  onChange: (typed: Record<string, InputValue>) => void;
}

// RowInputs lets a reviewer correct one field in each row of a held import.
export function RowInputs({ rows, ...props }: Props) {
  return (
    <Stack gap="xs" mah={400} style={{ overflowY: "auto" }}>
      {rows.map((row) => (
        <RowInput key={row.record} row={row} {...props} />
      ))}
    </Stack>
  );
}

function RowInput({ row, entity, field, typed, onChange }: Omit<Props, "rows"> & { row: Op }) {
  const id = row.record ?? "";
  const stored = useItem(entity.name, row.op === "patch" ? id : "").data;
  const values: Record<string, unknown> = { ...stored, ...row.fields };
  const title = entity.title
    .map((name) => values[name] ?? "")
    .join(" ")
    .trim();
  const value = typed[id];
  return (
    <Input
      field={{ ...inGroup(field, values), label: `${title} · ${field.label}` }}
      value={value === undefined ? toInputValue(field, values[field.name]) : value}
      onChange={(next) => onChange({ ...typed, [id]: next })}
      error={value === undefined ? "" : validateInput(field, value)}
    />
  );
}
