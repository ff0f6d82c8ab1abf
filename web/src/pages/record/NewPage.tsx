import { i18n } from "@lingui/core";
import { Alert, Paper, Skeleton, Stack, Title } from "@mantine/core";
import { useNavigate, useParams, useSearch } from "@tanstack/react-router";
import { useState } from "react";
import { queryClient, useEntity, useSchema } from "../../api/hooks";
import { createOrUpdate, newID } from "../../api/records";
import type { Entity, Field } from "../../api/types";
import { useDraft } from "../../ui/draft";
import { Input } from "../../ui/Input";
import { type InputValue, isEmpty, isMultiline, toApiValue, toDateTimeLocal, toInputValue } from "../../ui/inputValue";
import { createdKey } from "./editing";
import { type FieldErrors, serverErrors, validateFields } from "./errors";
import { fieldsOf } from "./Fields";
import { PossibleDuplicates } from "./PossibleDuplicates";
import css from "./record.module.css";
import { SaveBar } from "./SaveBar";

export function NewPage() {
  const { entity: name = "" } = useParams({ strict: false });
  const schema = useSchema();
  const entity = useEntity(name);
  if (schema.data && !entity) {
    return <Alert color="red">{i18n.t("There is no object named {name}.", { name })}</Alert>;
  }
  if (!entity) return <Skeleton height={240} aria-label={i18n.t("Loading")} />;
  return <NewRecord key={name} entity={entity} />;
}

// initialValue returns the value of a field before the user edits it.
function initialValue(field: Field, prefill: Record<string, unknown>): InputValue {
  if (field.name in prefill) return toInputValue(field, prefill[field.name]);
  if (field.default !== undefined) return toInputValue(field, field.default);
  const now = toDateTimeLocal(new Date());
  if (field.required && field.kind === "instant") return now;
  if (field.required && field.kind === "date") return now.slice(0, 10);
  return toInputValue(field, undefined);
}

function NewRecord({ entity }: { entity: Entity }) {
  const prefill = useSearch({ strict: false }) as Record<string, unknown>;
  const navigate = useNavigate();
  const draft = useDraft(`${entity.name}/new`);
  const [errors, setErrors] = useState<FieldErrors>({});
  const [saving, setSaving] = useState(false);
  const [newRecordID] = useState(newID);
  const id = draft.etag || newRecordID; // a new record has no ETag, so its draft stores the record's ID there
  const sections = (entity.effective_layout.page ?? []).map((s) => ({
    label: s.label,
    fields: fieldsOf(entity, s.fields ?? []).filter((f) => !f.read_only),
  }));
  const fields = sections.flatMap((s) => s.fields);
  const typed = { ...Object.fromEntries(fields.map((f) => [f.name, initialValue(f, prefill)])), ...draft.typed };

  const save = async () => {
    const invalid = validateFields(fields, typed);
    setErrors(invalid);
    const firstInvalid = fields.find((f) => invalid[f.name]);
    if (firstInvalid) document.getElementsByName(firstInvalid.name)[0]?.focus();
    if (firstInvalid || saving) return;
    setSaving(true);
    try {
      const filledFields = fields.filter((f) => !isEmpty(typed[f.name] ?? null));
      const values = Object.fromEntries(filledFields.map((f) => [f.name, toApiValue(f, typed[f.name] ?? null)]));
      const written = await createOrUpdate(entity, id, values);
      draft.drop();
      const createdID = written.record?.id ?? id; // the server derives some IDs from field values
      queryClient.setQueryData(createdKey(createdID), written);
      navigate({ to: "/$entity/$id", params: { entity: entity.name, id: createdID }, replace: true });
    } catch (error) {
      setErrors(serverErrors(entity, error));
      setSaving(false);
    }
  };

  return (
    <form
      noValidate
      onSubmit={(e) => {
        e.preventDefault();
        save();
      }}
      onKeyDown={(e) => {
        if (e.key !== "Enter" || !(e.ctrlKey || e.metaKey)) return;
        e.preventDefault();
        save();
      }}
    >
      <Stack gap="md">
        <Title order={1}>{i18n.t("New: {what}", { what: entity.label })}</Title>
        <PossibleDuplicates entity={entity} typed={typed} />
        {sections.map((section, i) => (
          <Paper key={section.label} component="section" withBorder p="md" aria-label={section.label}>
            <Title order={2} size="h5" mb="xs">
              {section.label}
            </Title>
            <div className={css.form}>
              {section.fields.map((field, j) => (
                <div key={field.name} className={isMultiline(field) ? css.wide : undefined}>
                  <Input
                    field={field}
                    value={typed[field.name] ?? null}
                    onChange={(value) => draft.type(field, value, newID())}
                    error={errors[field.name]}
                    focus={i === 0 && j === 0}
                  />
                </div>
              ))}
            </div>
          </Paper>
        ))}
        <SaveBar
          onDiscard={() => {
            draft.drop();
            setErrors({});
          }}
          saving={saving}
          draftStored={draft.persisted}
          error={errors[""]}
        />
      </Stack>
    </form>
  );
}
