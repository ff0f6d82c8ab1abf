import { i18n } from "@lingui/core";
import { Alert, Button, Group, Select, Stack, Text } from "@mantine/core";
import { type FormEvent, useState } from "react";
import type { Mass } from "../../api/mass";
import type { Entity, Field } from "../../api/types";
import { fault, isEmpty, sent, type Typed, typedOf } from "../../ui/entry";
import { fieldsOf } from "../../ui/filter/paths";
import { Input } from "../../ui/Input";
import { pluralOf } from "../../ui/labels";
import { changeable } from "./columns";
import { useMass } from "./useMass";

interface Props {
  entity: Entity;
  mass: Mass;
  count: number;
  onDone: () => void;
}

// ChangeMany gives a field the same value in many records.
export function ChangeMany({ entity, mass, count, onDone }: Props) {
  const fields = fieldsOf(entity).filter((f) => changeable(f) && !f.unique);
  const [field, setField] = useState<Field>();
  const [typed, setTyped] = useState<Typed>(null);
  const run = useMass(mass, onDone);
  const wrong = field ? fault(field, typed) : "";
  const choose = (name: string | null) => {
    const next = fields.find((f) => f.name === name);
    setField(next);
    setTyped(next ? typedOf(next, undefined) : null);
  };
  const submit = (event: FormEvent) => {
    event.preventDefault();
    if (!field || wrong) return;
    const name = i18n.t("{field} of {plural}", { field: field.label, plural: pluralOf(entity) });
    run.mutate({ name, fields: { [field.name]: sent(field, typed) } });
  };
  return (
    <form onSubmit={submit}>
      <Stack>
        <Select
          label={i18n.t("Field")}
          data={fields.map((f) => ({ value: f.name, label: f.label }))}
          value={field?.name ?? null}
          searchable
          onChange={choose}
          data-autofocus
        />
        {field && (
          <Input key={field.name} field={field} typed={typed} onType={setTyped} error={isEmpty(typed) ? "" : wrong} />
        )}
        {field && (
          <Text size="sm">
            {isEmpty(typed)
              ? i18n.t("{field} will be emptied in {count, plural, one {# record} other {# records}}.", {
                  field: field.label,
                  count,
                })
              : i18n.t("{count, plural, one {# record} other {# records}} will get this value. You can undo it.", {
                  count,
                })}
          </Text>
        )}
        <Foot run={run} disabled={!field || wrong !== ""}>
          {i18n.t("{count, plural, one {Change # record} other {Change # records}}", { count })}
        </Foot>
      </Stack>
    </form>
  );
}

export function DeleteMany({ entity, mass, count, onDone }: Props) {
  const run = useMass(mass, onDone);
  const submit = (event: FormEvent) => {
    event.preventDefault();
    run.mutate({ name: i18n.t("Deleted: {plural}", { plural: pluralOf(entity) }) });
  };
  return (
    <form onSubmit={submit}>
      <Stack>
        <Text size="sm">{i18n.t("You can undo this, and deleted records stay in the recycle bin for 60 days.")}</Text>
        <Foot run={run} color="red">
          {i18n.t("{count, plural, one {Delete # record} other {Delete # records}}", { count })}
        </Foot>
      </Stack>
    </form>
  );
}

interface FootProps {
  run: ReturnType<typeof useMass>;
  disabled?: boolean;
  color?: string;
  children: string;
}

const Foot = ({ run, disabled, color, children }: FootProps) => (
  <>
    {run.error && (
      <Alert color="red" title={run.progress}>
        {run.error.message}
      </Alert>
    )}
    <Group justify="flex-end">
      {run.isPending && (
        <Text size="sm" role="status">
          {run.progress}
        </Text>
      )}
      <Button type="submit" color={color} disabled={disabled} loading={run.isPending}>
        {children}
      </Button>
    </Group>
  </>
);
