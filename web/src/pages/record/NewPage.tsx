import { i18n } from "@lingui/core";
import { Alert, Paper, Skeleton, Stack, Title } from "@mantine/core";
import { useNavigate, useParams, useSearch } from "@tanstack/react-router";
import { useState } from "react";
import { queries, useEntity, useSchema } from "../../api/hooks";
import { createOnce, newID } from "../../api/records";
import type { Entity, Field } from "../../api/types";
import { useDraft } from "../../ui/draft";
import { isEmpty, isLong, localMinute, sent, type Typed, typedOf } from "../../ui/entry";
import { Input } from "../../ui/Input";
import { madeHere } from "./editing";
import { fieldsOf } from "./Fields";
import { type Faults, faultsBy, faultsOf } from "./faults";
import { Likenesses } from "./Likenesses";
import css from "./record.module.css";
import { SaveBar } from "./SaveBar";

export function NewPage() {
  const { entity: name = "" } = useParams({ strict: false });
  const schema = useSchema();
  const entity = useEntity(name);
  if (schema.data && !entity) {
    return <Alert color="red">{i18n.t("There is nothing called {name} here.", { name })}</Alert>;
  }
  if (!entity) return <Skeleton height={240} aria-label={i18n.t("Loading")} />;
  return <NewRecord key={name} entity={entity} />;
}

// first is what stands in a field before anybody types.
function first(field: Field, given: Record<string, unknown>): Typed {
  if (field.name in given) return typedOf(field, given[field.name]);
  if (field.default !== undefined) return typedOf(field, field.default);
  const now = localMinute(new Date());
  if (field.required && field.kind === "instant") return now;
  if (field.required && field.kind === "date") return now.slice(0, 10);
  return typedOf(field, undefined);
}

function NewRecord({ entity }: { entity: Entity }) {
  const given = useSearch({ strict: false }) as Record<string, unknown>;
  const navigate = useNavigate();
  const draft = useDraft(`${entity.name}/new`);
  const [faults, setFaults] = useState<Faults>({});
  const [saving, setSaving] = useState(false);
  const [untouched] = useState(newID);
  const id = draft.seen || untouched; // it ends with the draft: the next one is another record, in every tab
  const sections = (entity.shown.page ?? []).map((s) => ({
    label: s.label,
    fields: fieldsOf(entity, s.fields ?? []).filter((f) => !f.read_only),
  }));
  const fields = sections.flatMap((s) => s.fields);
  const typed = { ...Object.fromEntries(fields.map((f) => [f.name, first(f, given)])), ...draft.typed };

  const save = async () => {
    const wrong = faultsOf(fields, typed);
    setFaults(wrong);
    const at = fields.find((f) => wrong[f.name]);
    if (at) document.getElementsByName(at.name)[0]?.focus();
    if (at || saving) return;
    setSaving(true);
    try {
      const filled = fields.filter((f) => !isEmpty(typed[f.name] ?? null));
      const values = Object.fromEntries(filled.map((f) => [f.name, sent(f, typed[f.name] ?? null)]));
      const written = await createOnce(entity, id, values);
      draft.drop();
      const made = written.record?.id ?? id; // some ids follow from what is in a record
      queries.setQueryData(madeHere(made), written);
      navigate({ to: "/$entity/$id", params: { entity: entity.name, id: made }, replace: true });
    } catch (error) {
      setFaults(faultsBy(entity, error));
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
        <Likenesses entity={entity} typed={typed} />
        {sections.map((section, i) => (
          <Paper key={section.label} component="section" withBorder p="md" aria-label={section.label}>
            <Title order={2} size="h5" mb="xs">
              {section.label}
            </Title>
            <div className={css.form}>
              {section.fields.map((field, j) => (
                <div key={field.name} className={isLong(field) ? css.wide : undefined}>
                  <Input
                    field={field}
                    typed={typed[field.name] ?? null}
                    onType={(value) => draft.type(field, value, newID())}
                    error={faults[field.name]}
                    focus={i === 0 && j === 0}
                  />
                </div>
              ))}
            </div>
          </Paper>
        ))}
        <SaveBar
          onDrop={() => {
            draft.drop();
            setFaults({});
          }}
          saving={saving}
          kept={draft.kept}
          wrong={faults[""]}
        />
      </Stack>
    </form>
  );
}
