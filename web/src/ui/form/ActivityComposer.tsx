import { i18n } from "@lingui/core";
import { Button, Group, SegmentedControl, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { queryClient } from "../../api/hooks";
import { createAll, createOrUpdate, type Fields, newID, useUsers } from "../../api/records";
import type { Entity, Field } from "../../api/types";
import { isoDate } from "../dates";
import { useDraft } from "../draft";
import { Input } from "../Input";
import { toApiValue, toInputValue } from "../inputValue";
import { fieldsNamed } from "../labels";
import { serverErrors } from "./errors";
import { MentionTextarea } from "./MentionTextarea";
import { mentionedUsers } from "./mentions";

const fieldsByKind: Record<string, string[]> = {
  note: [],
  call: ["direction", "result"],
  task: ["due_date"],
  meeting: ["at", "duration_minutes", "location"],
};

// followUpField holds the due date of the follow-up task in the draft.
const followUpField: Field = { id: 0, name: "follow_up", label: "", kind: "date" };

// splitSubject uses the first line of a text as the subject, shortened to 60 characters, which always fit its 255 bytes. If the text has
// more than that, the whole text is also returned as the body.
export function splitSubject(text: string): { subject: string; body?: string } {
  const [line = ""] = text.trim().split("\n");
  const characters = [...line];
  const subject = characters.length > 60 ? `${characters.slice(0, 59).join("")}…` : line;
  return subject === text.trim() ? { subject } : { subject, body: text.trim() };
}

interface Props {
  activity: Entity;
  draftKey: string;
  links: Fields; // the records that the activity is about, by link field
  kind?: string; // by default the user chooses
  validate?: () => boolean; // checks the enclosing form before saving
  onSaved?: () => void;
}

// ActivityComposer logs a note, call, task or meeting. With a call, it can also create a follow-up task.
export function ActivityComposer({ activity, draftKey, links, kind: fixedKind, validate, onSaved }: Props) {
  const draft = useDraft(draftKey);
  const users = useUsers().data?.items;
  const [body, kindField] = fieldsNamed(activity, ["body", "kind"]);
  const [saving, setSaving] = useState(false);
  const [error, setError] = useState<string>();
  if (!body || !kindField) return null;
  const kind = fixedKind ?? String(draft.typed.kind ?? "note");
  const text = String(draft.typed.body ?? "");
  const fields = fieldsNamed(activity, fieldsByKind[kind]);
  const followUp = kind === "call" ? String(draft.typed.follow_up ?? "") : "";

  const save = async () => {
    if (saving || validate?.() === false) return;
    if (text.trim() === "") return fixedKind && setError(i18n.t("This field is required."));
    setSaving(true);
    setError(undefined);
    try {
      const extraValues = fields
        .filter((f) => draft.typed[f.name])
        .map((f) => [f.name, toApiValue(f, draft.typed[f.name] ?? null)]);
      const mentions = mentionedUsers(text, users);
      const common = { at: new Date().toISOString(), ...links };
      const { subject, body } = splitSubject(text);
      const values = {
        ...common,
        kind,
        subject,
        body,
        ...(mentions.length > 0 && { mentions }),
        ...Object.fromEntries(extraValues),
      };
      const id = draft.etag || newID();
      const task = {
        ...common,
        kind: "task",
        due_date: followUp,
        subject: splitSubject(i18n.t("Follow up: {subject}", { subject })).subject,
      };
      if (followUp)
        await createAll("activity.call", [
          { entity: "activity", record: id, fields: values },
          { entity: "activity", record: newID(), fields: task },
        ]);
      else await createOrUpdate(activity, id, values);
      draft.dropSent(draft.typed);
      onSaved?.();
      const keys = [["list", "activity"], ...Object.entries(links).map((link) => ["item", ...link])];
      await Promise.all(keys.map((queryKey) => queryClient.invalidateQueries({ queryKey })));
    } catch (error) {
      setError(Object.values(serverErrors(activity, error))[0]);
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
  const name = kind === "task" ? i18n.t("Task description") : i18n.t("Notes");
  return (
    <Stack
      gap="xs"
      onKeyDown={(e) => {
        if (e.key !== "Enter") return;
        e.stopPropagation(); // the record page would save its fields
        if (e.ctrlKey || e.metaKey) save();
      }}
    >
      {!fixedKind && (
        <SegmentedControl
          aria-label={kindField.label}
          size="xs"
          w="fit-content"
          value={kind}
          onChange={(value) => draft.typeMessage(kindField, value)}
          data={Object.keys(fieldsByKind).map((value) => ({ value, label: labels[value] ?? value }))}
        />
      )}
      <MentionTextarea
        name="notes"
        aria-label={name}
        label={fixedKind && name}
        placeholder={kind === "task" ? name : i18n.t("Write a note. Type @ to mention a colleague.")}
        minRows={fixedKind ? 3 : 2}
        value={text}
        onChange={(text) => draft.typeMessage(body, text)}
        error={error}
      />
      {fields.length > 0 && (
        <Group gap="sm" grow align="start">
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
      {kind === "call" && <FollowUp date={followUp} onChange={(date) => draft.typeMessage(followUpField, date)} />}
      {(fixedKind || text.trim() !== "") && (
        <Group gap="sm" mt={fixedKind && "xs"}>
          <Button onClick={save} loading={saving}>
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

function FollowUp({ date, onChange }: { date: string; onChange: (date: string) => void }) {
  const shortcuts: [string, number][] = [
    [i18n.t("Tomorrow"), 1],
    [i18n.t("In 3 days"), 3],
    [i18n.t("In a week"), 7],
  ];
  return (
    <Group gap="xs" align="end">
      <Input
        field={{ ...followUpField, label: i18n.t("Follow up on") }}
        value={date}
        onChange={(v) => onChange(String(v))}
      />
      {shortcuts.map(([label, days]) => {
        const chosen = date === isoDate(new Date(), days);
        return (
          <Button
            key={days}
            variant={chosen ? "light" : "default"}
            aria-pressed={chosen}
            onClick={() => onChange(chosen ? "" : isoDate(new Date(), days))}
          >
            {label}
          </Button>
        );
      })}
    </Group>
  );
}
