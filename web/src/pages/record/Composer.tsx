import { i18n } from "@lingui/core";
import { Button, Group, SegmentedControl, Stack, Text, Textarea } from "@mantine/core";
import { useState } from "react";
import { queries } from "../../api/hooks";
import { createOnce, newID } from "../../api/records";
import type { Entity } from "../../api/types";
import { useDraft } from "../../ui/draft";
import { sent, typedOf } from "../../ui/entry";
import { Input } from "../../ui/Input";
import { fieldsOf } from "./Fields";
import { type Faults, faultsBy } from "./faults";

const asks: Record<string, string[]> = {
  note: [],
  call: ["direction", "result"],
  task: ["due_date"],
  meeting: ["at", "duration_minutes", "location"],
};

// split makes a subject of the first line of a text, and a body of all of it if there is more.
export function split(text: string): { subject: string; body?: string } {
  const [line = ""] = text.trim().split("\n");
  const subject = line.length > 80 ? `${line.slice(0, 79)}…` : line;
  return subject === text.trim() ? { subject } : { subject, body: text.trim() };
}

// Composer writes a note, a call or a task down with a customer.
export function Composer({ activity, of, id }: { activity: Entity; of: string; id: string }) {
  const draft = useDraft(`activity/of/${id}`);
  const [body, kinds] = [fieldsOf(activity, ["body"])[0], fieldsOf(activity, ["kind"])[0]];
  const [saving, setSaving] = useState(false);
  const [faults, setFaults] = useState<Faults>({});
  if (!body || !kinds) return null;
  const kind = String(draft.typed.kind ?? "note");
  const text = String(draft.typed.body ?? "");
  const fields = fieldsOf(activity, asks[kind] ?? []);

  const save = async () => {
    if (text.trim() === "" || saving) return;
    setSaving(true);
    setFaults({});
    try {
      const more = fields.filter((f) => draft.typed[f.name]).map((f) => [f.name, sent(f, draft.typed[f.name] ?? null)]);
      const at = new Date().toISOString();
      const values = { kind, at, [of]: id, ...split(text), ...Object.fromEntries(more) };
      await createOnce(activity, draft.seen || newID(), values);
      draft.dropSent(draft.typed);
      await queries.invalidateQueries({ queryKey: ["item", of, id] });
    } catch (error) {
      setFaults(faultsBy(activity, error));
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
        aria-label={kinds.label}
        size="xs"
        w="fit-content"
        value={kind}
        onChange={(value) => draft.say(kinds, value)}
        data={Object.keys(asks).map((value) => ({ value, label: labels[value] ?? value }))}
      />
      <Textarea
        aria-label={kind === "task" ? i18n.t("What is to be done?") : i18n.t("What was said?")}
        placeholder={kind === "task" ? i18n.t("What is to be done?") : i18n.t("What was said?")}
        autosize
        minRows={2}
        maxRows={12}
        value={text}
        onChange={(e) => draft.say(body, e.currentTarget.value)}
        error={Object.values(faults)[0]}
      />
      {fields.length > 0 && (
        <Group gap="sm" grow>
          {fields.map((f) => (
            <Input
              key={f.name}
              field={f}
              typed={draft.typed[f.name] ?? typedOf(f, undefined)}
              onType={(typed) => draft.say(f, typed)}
            />
          ))}
        </Group>
      )}
      {text.trim() !== "" && (
        <Group gap="sm">
          <Button size="compact-md" onClick={save} loading={saving}>
            {i18n.t("Save")}
          </Button>
          {!draft.kept && (
            <Text size="sm">{i18n.t("This is too long for the browser to keep: save it before you leave.")}</Text>
          )}
        </Group>
      )}
    </Stack>
  );
}
