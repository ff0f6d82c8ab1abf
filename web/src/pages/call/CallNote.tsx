import { i18n } from "@lingui/core";
import { Button, Group, Paper, SegmentedControl, Stack, Text, Textarea, TextInput, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useRef, useState } from "react";
import { callEvents } from "../../api/calls";
import { queryClient, useEntity } from "../../api/hooks";
import { mutate, newID, type Op } from "../../api/records";
import type { Api, Item } from "../../api/types";
import { DateInput } from "../../ui/DateInput";
import { useDraft } from "../../ui/draft";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { Input } from "../../ui/Input";
import { toDateTimeLocal } from "../../ui/inputValue";
import { callStatus, notesOp } from "./reported";

export type Caller = Api["SearchHit"];

const draftField = (name: string) => ({ id: 0, name, label: "", kind: "text" }) as const;

const minutesSince = (since: string) => Math.max(1, Math.round((Date.now() - Date.parse(since)) / 60_000));

// CallNote logs a phone call with its notes, its duration and an optional follow-up task. If a phone line has
// reported the call, the notes go onto that activity.
export function CallNote({ number, caller, reported }: { number: string; caller?: Caller; reported?: Item }) {
  const activity = useEntity("activity");
  const draft = useDraft(`call/${reported?.id ?? number}`);
  const [statusMessage, setStatusMessage] = useState("");
  const draftValue = (name: string) => String(draft.typed[name] ?? "");
  // The duration of the first call is measured from when the page opened. If the user logs another call on
  // the same page, its duration is measured from the first edit of the form.
  const openedAt = useRef(new Date().toISOString());
  const startedAt = () => draftValue("began") || openedAt.current || new Date().toISOString();
  const setterFor = (name: string) => (value: string) => {
    if (!draft.typed.began) draft.type(draftField("began"), startedAt());
    draft.type(draftField(name), value);
  };
  const pendingSave = useRef<{ fingerprint: string; ops: Op[] }>(undefined); // a retry must send the same ops
  const mutationKey = ["call", number];
  const save = useMutation({
    mutationKey,
    mutationFn: async () => {
      const callerLink = caller ? { [caller.entity]: caller.id } : {};
      const [firstLine = ""] = draftValue("said").trim().split("\n");
      const result = draftValue("result") ? { result: draftValue("result") } : {};
      const call: Op = reported
        ? await notesOp(reported.id, draftValue("said").trim(), result, caller)
        : {
            op: "create",
            entity: "activity",
            record: newID(),
            fields: {
              ...callerLink,
              kind: "call",
              at: startedAt(),
              direction: draftValue("direction") || "in",
              ...(number && { number }),
              duration_minutes: minutesSince(startedAt()),
              subject: firstLine.slice(0, 80) || i18n.t("Call"),
              body: draftValue("said").trim(),
              ...result,
            },
          };
      const followUp = draftValue("next").trim();
      const due = draftValue("due") || toDateTimeLocal(new Date(Date.now() + 86_400_000)).slice(0, 10);
      const task: Op = {
        op: "create",
        entity: "activity",
        record: newID(),
        fields: { ...callerLink, kind: "task", at: new Date().toISOString(), subject: followUp, due_date: due },
      };
      const fingerprint = JSON.stringify([callerLink, draft.typed]);
      if (pendingSave.current?.fingerprint !== fingerprint)
        pendingSave.current = { fingerprint: fingerprint, ops: followUp ? [call, task] : [call] };
      return mutate("call.note", pendingSave.current.ops);
    },
    onMutate: () => draft.typed,
    onSuccess: (_, __, sentValues) => {
      pendingSave.current = undefined;
      callEvents.dispatchEvent(new Event("logged"));
      setStatusMessage(
        reported
          ? i18n.t("Notes saved")
          : i18n.t("{n, plural, one {Call logged (# minute)} other {Call logged (# minutes)}}", {
              n: minutesSince(startedAt()),
            }),
      );
      openedAt.current = "";
      draft.dropSent(sentValues);
      queryClient.invalidateQueries({ queryKey: ["list", "activity"] });
      if (caller) queryClient.invalidateQueries({ queryKey: ["item", caller.entity, caller.id] });
    },
  });
  const isEmpty =
    draftValue("said").trim() === "" && draftValue("next").trim() === "" && !(reported && draftValue("result"));
  const submit = () => {
    if (!isEmpty && !queryClient.isMutating({ mutationKey })) save.mutate();
  };
  const resultField = activity?.fields.find((f) => f.name === "result");
  return (
    <Paper
      component="section"
      withBorder
      p="md"
      aria-label={i18n.t("Current call")}
      onKeyDown={(e) => {
        if (e.key === "Enter" && (e.ctrlKey || e.metaKey)) submit();
      }}
    >
      <Stack gap="sm">
        <Group justify="space-between">
          <Title order={2} size="h5">
            {number || i18n.t("Current call")}
          </Title>
          {reported ? (
            <Text size="sm" c="dimmed" aria-live="polite">
              {callStatus(reported)}
            </Text>
          ) : (
            <SegmentedControl
              size="xs"
              aria-label={i18n.t("Call direction")}
              value={draftValue("direction") || "in"}
              onChange={setterFor("direction")}
              data={[
                { value: "in", label: i18n.t("Inbound") },
                { value: "out", label: i18n.t("Outbound") },
              ]}
            />
          )}
        </Group>
        {Boolean(reported?.body) && (
          <Text size="sm" style={{ whiteSpace: "pre-wrap" }}>
            {String(reported?.body)}
          </Text>
        )}
        <Textarea
          label={i18n.t("Notes")}
          autosize
          autoFocus={number !== ""}
          minRows={4}
          maxRows={14}
          value={draftValue("said")}
          onChange={(e) => setterFor("said")(e.currentTarget.value)}
        />
        {resultField && (
          <Input
            field={resultField}
            value={draftValue("result") || String(reported?.result ?? "") || null}
            onChange={(value) => setterFor("result")(String(value ?? ""))}
          />
        )}
        <Group grow align="end">
          <TextInput
            label={i18n.t("Follow-up task")}
            value={draftValue("next")}
            onChange={(e) => setterFor("next")(e.currentTarget.value)}
          />
          <DateInput
            label={i18n.t({ id: "label/Due date", message: "Due date" })}
            value={draftValue("due")}
            onChange={setterFor("due")}
            onInvalidText={setterFor("due")}
          />
        </Group>
        <Group gap="sm">
          <Button onClick={submit} loading={save.isPending} disabled={isEmpty}>
            {reported ? i18n.t("Save notes") : i18n.t("Log call")}
          </Button>
          <Text size="sm" role="status">
            {statusMessage}
          </Text>
        </Group>
        <ErrorAlert error={save.error} />
      </Stack>
    </Paper>
  );
}
