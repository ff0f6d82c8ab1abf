import { i18n } from "@lingui/core";
import { Alert, Button, Checkbox, Group, Select, Stack, Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { type FormEvent, useState } from "react";
import { serverText } from "../../api/errorText";
import { type MassTarget, previewMassUpdate } from "../../api/mass";
import type { Entity, Field } from "../../api/types";
import { Dependents } from "../../ui/Dependents";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { fieldsOf } from "../../ui/filter/paths";
import { Input } from "../../ui/Input";
import { type InputValue, isEmpty, toApiValue, toInputValue, validateInput } from "../../ui/inputValue";
import { pluralOf } from "../../ui/labels";
import { isEditable } from "./columns";
import { useMassChange } from "./useMassChange";

interface Props {
  entity: Entity;
  mass: MassTarget;
  count: number;
  onDone: () => void;
}

// MassUpdate sets a field to the same value on many records.
export function MassUpdate({ entity, mass, count, onDone }: Props) {
  const fields = fieldsOf(entity).filter((f) => isEditable(f) && !f.unique);
  const [field, setField] = useState<Field>();
  const [typed, setTyped] = useState<InputValue>(null);
  const [includeClosed, setIncludeClosed] = useState(false);
  const open = field?.name === "owner" ? entity.work?.open : undefined;
  const mutation = useMassChange({ ...mass, only: includeClosed ? undefined : open }, onDone);
  const validationError = field ? validateInput(field, typed) : "";
  const preview = useQuery({
    queryKey: ["mass-preview", mass, field?.name, typed],
    queryFn: () => previewMassUpdate(mass, field && { [field.name]: toApiValue(field, typed) }),
    enabled: field?.kind === "choice" && !validationError, // only a status can be final
    gcTime: 0,
  });
  const irreversible = preview.data?.irreversible ?? 0;
  const selectField = (name: string | null) => {
    const next = fields.find((f) => f.name === name);
    setField(next);
    setTyped(next ? toInputValue(next, undefined) : null);
  };
  const submit = (event: FormEvent) => {
    event.preventDefault();
    if (!field || validationError) return;
    const name = i18n.t("Mass update of {plural}: {field}", { field: field.label, plural: pluralOf(entity) });
    mutation.mutate({ name, fields: { [field.name]: toApiValue(field, typed) } });
  };
  return (
    <form onSubmit={submit}>
      <Stack>
        <Select
          label={i18n.t("Field")}
          data={fields.map((f) => ({ value: f.name, label: f.label }))}
          value={field?.name ?? null}
          searchable
          onChange={selectField}
          data-autofocus
        />
        {field && (
          <Input
            key={field.name}
            field={field}
            value={typed}
            onChange={setTyped}
            error={isEmpty(typed) ? "" : validationError}
          />
        )}
        {open && (
          <Checkbox
            label={i18n.t("Also reassign closed records")}
            description={i18n.t("This changes past reports. Otherwise, closed records are skipped.")}
            checked={includeClosed}
            onChange={(event) => setIncludeClosed(event.currentTarget.checked)}
          />
        )}
        <ErrorAlert error={preview.error} />
        {irreversible > 0 && (
          <Alert
            color="orange"
            title={i18n.t("This cannot be undone for {n, plural, one {# record} other {# records}}", {
              n: irreversible,
            })}
          >
            {serverText(preview.data?.irreversible_reason ?? "")}
          </Alert>
        )}
        {field && irreversible === 0 && !preview.isLoading && !preview.error && (
          <Text size="sm">
            {isEmpty(typed)
              ? i18n.t("{field} will be cleared on {count, plural, one {# record} other {# records}}.", {
                  field: field.label,
                  count,
                })
              : i18n.t("{count, plural, one {# record} other {# records}} will be updated. You can undo this.", {
                  count,
                })}
          </Text>
        )}
        <Footer mutation={mutation} disabled={!field || validationError !== "" || preview.isLoading}>
          {i18n.t("{count, plural, one {Update # record} other {Update # records}}", { count })}
        </Footer>
      </Stack>
    </form>
  );
}

export function MassDelete({ entity, mass, count, onDone }: Props) {
  const preview = useQuery({
    queryKey: ["dependents", mass],
    queryFn: () => previewMassUpdate(mass),
    enabled: entity.home === "shared",
    gcTime: 0,
  });
  const mutation = useMassChange(mass, onDone);
  const submit = (event: FormEvent) => {
    event.preventDefault();
    mutation.mutate({ name: i18n.t("Mass delete of {plural}", { plural: pluralOf(entity) }) });
  };
  return (
    <form onSubmit={submit}>
      <Stack>
        <Text size="sm">{i18n.t("You can undo this. Deleted records stay in the recycle bin for 60 days.")}</Text>
        <ErrorAlert error={preview.error} />
        <Dependents items={preview.data?.dependents ?? []} />
        <Footer mutation={mutation} color="red" disabled={preview.isLoading}>
          {i18n.t("{count, plural, one {Delete # record} other {Delete # records}}", { count })}
        </Footer>
      </Stack>
    </form>
  );
}

interface FooterProps {
  mutation: ReturnType<typeof useMassChange>;
  disabled?: boolean;
  color?: string;
  children: string;
}

const Footer = ({ mutation, disabled, color, children }: FooterProps) => (
  <>
    <ErrorAlert error={mutation.error} title={mutation.progress} />
    <Group justify="flex-end">
      {mutation.isPending && (
        <Text size="sm" role="status">
          {mutation.progress}
        </Text>
      )}
      <Button type="submit" color={color} disabled={disabled} loading={mutation.isPending}>
        {children}
      </Button>
    </Group>
  </>
);
