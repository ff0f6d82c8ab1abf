import { i18n } from "@lingui/core";
import { Alert, Button, Group, Paper, SegmentedControl, Stack, Text, Textarea, TextInput, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useRef, useState } from "react";
import { queries, useEntity } from "../../api/hooks";
import { mutate, newID, type Op } from "../../api/records";
import type { Api } from "../../api/types";
import { useDraft } from "../../ui/draft";
import { localMinute } from "../../ui/entry";
import { Input } from "../../ui/Input";

export type Caller = Api["Hit"];

const field = (name: string) => ({ id: 0, name, label: "", kind: "text" }) as const;

const minutes = (since: string) => Math.max(1, Math.round((Date.now() - Date.parse(since)) / 60_000));

// CallNote writes down what was said on the telephone, how long it took, and what is to be done next.
export function CallNote({ number, caller }: { number: string; caller?: Caller }) {
  const activity = useEntity("activity");
  const draft = useDraft(`call/${number}`);
  const [began] = useState(() => String(draft.typed.began ?? new Date().toISOString()));
  const [saved, setSaved] = useState("");
  const text = (name: string) => String(draft.typed[name] ?? "");
  const type = (name: string) => (value: string) => {
    if (!draft.typed.began) draft.type(field("began"), began);
    draft.type(field(name), value);
  };
  const unsaved = useRef<{ of: string; ops: Op[] }>(undefined); // a retry must be the same request
  const mutationKey = ["call", number];
  const save = useMutation({
    mutationKey,
    mutationFn: () => {
      const of = caller ? { [caller.entity]: caller.id } : {};
      const [line = ""] = text("said").trim().split("\n");
      const call: Op = {
        op: "create",
        entity: "activity",
        record: newID(),
        fields: {
          ...of,
          kind: "call",
          at: began,
          direction: text("direction") || "in",
          ...(number && { number }),
          duration_minutes: minutes(began),
          subject: line.slice(0, 80) || i18n.t("Call"),
          body: text("said").trim(),
          ...(text("result") && { result: text("result") }),
        },
      };
      const next = text("next").trim();
      const due = text("due") || localMinute(new Date(Date.now() + 86_400_000)).slice(0, 10);
      const task: Op = {
        op: "create",
        entity: "activity",
        record: newID(),
        fields: { ...of, kind: "task", at: new Date().toISOString(), subject: next, due_date: due },
      };
      const note = JSON.stringify([of, draft.typed]);
      if (unsaved.current?.of !== note) unsaved.current = { of: note, ops: next ? [call, task] : [call] };
      return mutate("call.note", unsaved.current.ops);
    },
    onMutate: () => draft.typed,
    onSuccess: (_, __, sent) => {
      unsaved.current = undefined;
      setSaved(
        i18n.t("{n, plural, one {Saved: a call of # minute} other {Saved: a call of # minutes}}", {
          n: minutes(began),
        }),
      );
      draft.dropSent(sent);
      queries.invalidateQueries({ queryKey: ["list", "activity"] });
      if (caller) queries.invalidateQueries({ queryKey: ["item", caller.entity, caller.id] });
    },
  });
  const empty = text("said").trim() === "" && text("next").trim() === "";
  const submit = () => {
    if (!empty && !queries.isMutating({ mutationKey })) save.mutate();
  };
  const result = activity?.fields.find((f) => f.name === "result");
  return (
    <Paper
      component="section"
      withBorder
      p="md"
      aria-label={i18n.t("This call")}
      onKeyDown={(e) => {
        if (e.key === "Enter" && (e.ctrlKey || e.metaKey)) submit();
      }}
    >
      <Stack gap="sm">
        <Group justify="space-between">
          <Title order={2} size="h5">
            {number || i18n.t("This call")}
          </Title>
          <SegmentedControl
            size="xs"
            aria-label={i18n.t("Who called?")}
            value={text("direction") || "in"}
            onChange={type("direction")}
            data={[
              { value: "in", label: i18n.t("They called") },
              { value: "out", label: i18n.t("We called") },
            ]}
          />
        </Group>
        <Textarea
          label={i18n.t("What was said?")}
          autosize
          autoFocus={number !== ""}
          minRows={4}
          maxRows={14}
          value={text("said")}
          onChange={(e) => type("said")(e.currentTarget.value)}
        />
        {result && (
          <Input
            field={result}
            typed={text("result") || null}
            onType={(value) => type("result")(String(value ?? ""))}
          />
        )}
        <Group grow align="end">
          <TextInput
            label={i18n.t("What is to be done next?")}
            value={text("next")}
            onChange={(e) => type("next")(e.currentTarget.value)}
          />
          <TextInput
            type="date"
            label={i18n.t("Until")}
            value={text("due")}
            onChange={(e) => type("due")(e.currentTarget.value)}
          />
        </Group>
        <Group gap="sm">
          <Button onClick={submit} loading={save.isPending} disabled={empty}>
            {i18n.t("Save the call")}
          </Button>
          <Text size="sm" role="status">
            {saved}
          </Text>
        </Group>
        {save.error && (
          <Alert color="red" role="alert">
            {save.error.message}
          </Alert>
        )}
      </Stack>
    </Paper>
  );
}
