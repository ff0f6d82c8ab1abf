import { i18n } from "@lingui/core";
import { Button, Group, SegmentedControl, Stack, Text, Textarea } from "@mantine/core";
import { useState } from "react";
import { queryClient } from "../../api/hooks";
import { createOrUpdate, newID } from "../../api/records";
import type { Entity } from "../../api/types";
import { useDraft } from "../../ui/draft";
import { Input } from "../../ui/Input";
import { toApiValue, toInputValue } from "../../ui/inputValue";
import { type FieldErrors, serverErrors } from "./errors";
import { fieldsOf } from "./Fields";

const fieldsByKind: Record<string, string[]> = {
  note: [],
  call: ["direction", "result"],
  task: ["due_date"],
  meeting: ["at", "duration_minutes", "location"],
};

// splitSubject uses the first line of a text as the subject, shortened to 80 characters. If the text has
// more than that, the whole text is also returned as the body.
export function splitSubject(text: string): { subject: string; body?: string } {
  const [line = ""] = text.trim().split("\n");
  const subject = line.length > 80 ? `${line.slice(0, 79)}…` : line;
  return subject === text.trim() ? { subject } : { subject, body: text.trim() };
}

// ActivityComposer logs a note, call, task or meeting on a record.
export function ActivityComposer({
  activity,
  parentEntity,
  id,
}: {
  activity: Entity;
  parentEntity: string;
  id: string;
}) {
  const draft = useDraft(`activity/of/${id}`);
  const [body, kindField] = [fieldsOf(activity, ["body"])[0], fieldsOf(activity, ["kind"])[0]];
  const [saving, setSaving] = useState(false);
  const [errors, setErrors] = useState<FieldErrors>({});
  if (!body || !kindField) return null;
  const kind = String(draft.typed.kind ?? "note");
  const text = String(draft.typed.body ?? "");
  const fields = fieldsOf(activity, fieldsByKind[kind] ?? []);

  const save = async () => {
    if (text.trim() === "" || saving) return;
    setSaving(true);
    setErrors({});
    try {
      const extraValues = fields
        .filter((f) => draft.typed[f.name])
        .map((f) => [f.name, toApiValue(f, draft.typed[f.name] ?? null)]);
      const at = new Date().toISOString();
      const values = { kind, at, [parentEntity]: id, ...splitSubject(text), ...Object.fromEntries(extraValues) };
      await createOrUpdate(activity, draft.etag || newID(), values);
      draft.dropSent(draft.typed);
      await queryClient.invalidateQueries({ queryKey: ["item", parentEntity, id] });
    } catch (error) {
      setErrors(serverErrors(activity, error));
    } finally {
      setSaving(false);
    }
  };

  const labels: Record<string, string> = {
    note: i18n.t("Note"),
    call: i18n.t("Call"),
    task: i18n.t("Task"),
    meeting: i18n.t("Meeting"),
  };
  return (
    <Stack
      gap="xs"
      onKeyDown={(e) => {
        e.stopPropagation();
        if (e.key === "Enter" && (e.ctrlKey || e.metaKey)) save();
      }}
    >
      <SegmentedControl
        aria-label={kindField.label}
        size="xs"
        w="fit-content"
        value={kind}
        onChange={(value) => draft.typeMessage(kindField, value)}
        data={Object.keys(fieldsByKind).map((value) => ({ value, label: labels[value] ?? value }))}
      />
      <Textarea
        aria-label={kind === "task" ? i18n.t("Task description") : i18n.t("Notes")}
        placeholder={kind === "task" ? i18n.t("Task description") : i18n.t("Notes")}
        autosize
        minRows={2}
        maxRows={12}
        value={text}
        onChange={(e) => draft.typeMessage(body, e.currentTarget.value)}
        error={Object.values(errors)[0]}
      />
      {fields.length > 0 && (
        <Group gap="sm" grow>
          {fields.map((f) => (
            <Input
              key={f.name}
              field={f}
              value={draft.typed[f.name] ?? toInputValue(f, undefined)}
              onChange={(typed) => draft.typeMessage(f, typed)}
            />
          ))}
        </Group>
      )}
      {text.trim() !== "" && (
        <Group gap="sm">
          <Button size="compact-md" onClick={save} loading={saving}>
            {i18n.t("Save")}
          </Button>
          {!draft.persisted && (
            <Text size="sm">{i18n.t("This draft is too large to keep in the browser. Save it before you leave.")}</Text>
          )}
        </Group>
      )}
    </Stack>
  );
}
