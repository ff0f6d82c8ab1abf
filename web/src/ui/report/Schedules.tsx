import { i18n } from "@lingui/core";
import { Alert, Button, CloseButton, Group, Modal, Select, Stack, Text, TextInput } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { type FormEvent, useState } from "react";
import { useSession } from "../../api/currentUser";
import { serverText } from "../../api/errorText";
import {
  type Schedule,
  type ScheduleTarget,
  useCreateSchedule,
  useEmailStatus,
  useRemoveSchedule,
  useSchedules,
} from "../../api/reports";
import { browserTimeZone } from "../../api/timeZone";
import { formatDate } from "../format";
import { notifySaveError } from "../notifySaveError";

// Schedules manages daily, weekly and monthly emails of a report or dashboard.
export function Schedules({ target }: { target: ScheduleTarget }) {
  const [opened, { open, close }] = useDisclosure();
  return (
    <>
      <Button size="xs" variant="default" onClick={open}>
        {i18n.t("Schedule email…")}
      </Button>
      <Modal lockScroll={false} opened={opened} onClose={close} title={i18n.t("Schedule email")}>
        {opened && <ScheduleList target={target} />}
      </Modal>
    </>
  );
}

const frequencies = () => [
  { value: "day", label: i18n.t("Every day") },
  { value: "week", label: i18n.t("Every Monday") },
  { value: "month", label: i18n.t("First day of every month") },
];

function ScheduleList({ target }: { target: ScheduleTarget }) {
  const { data: emailStatus } = useEmailStatus();
  const currentUser = useSession().data?.actor ?? "";
  const schedules = useSchedules(target, currentUser).data ?? [];
  const remove = useRemoveSchedule(target);
  if (!emailStatus) return null;
  return (
    <Stack>
      {!emailStatus.mail && (
        <Alert color="yellow" title={i18n.t("Email is not set up on this server")}>
          {i18n.t("Ask an administrator to configure a mail server. Until then, use Export to download the file.")}
        </Alert>
      )}
      {schedules.map((s) => (
        <Group key={s.id} justify="space-between" wrap="nowrap">
          <div>
            <Text size="sm">{describeSchedule(s)}</Text>
            {s.last_run && (
              <Text size="xs" c="dimmed">
                {i18n.t("Last scheduled run: {day}", {
                  day: formatDate(s.last_run),
                })}
              </Text>
            )}
            {s.last_error && (
              <Text size="xs" c="red">
                {serverText(s.last_error)}
              </Text>
            )}
          </div>
          <CloseButton
            aria-label={i18n.t("Delete schedule: {schedule}", { schedule: describeSchedule(s) })}
            onClick={() => remove.mutate(s.id, { onError: notifySaveError })}
          />
        </Group>
      ))}
      <ScheduleForm target={target} node={emailStatus.node} currentUser={currentUser} />
    </Stack>
  );
}

const formatHour = (hour: number) => formatDate(new Date(2000, 0, 1, hour), { hour: "numeric", minute: "2-digit" });

const describeSchedule = (s: Schedule) =>
  i18n.t("{every} at {hour}, as {format}, to {to}", {
    every: frequencies().find((e) => e.value === s.every)?.label ?? s.every,
    hour: formatHour(s.hour ?? 0),
    format: s.format.toUpperCase(),
    to: s.to,
  });

function ScheduleForm({ target, node, currentUser }: { target: ScheduleTarget; node: number; currentUser: string }) {
  const [every, setEvery] = useState<string | null>("week");
  const [hour, setHour] = useState<string | null>("7");
  const [format, setFormat] = useState<string | null>("pdf");
  const [to, setTo] = useState(currentUser);
  const add = useCreateSchedule(target);
  const submit = (event: FormEvent) => {
    event.preventDefault();
    // The region of the language determines the first day of the week.
    const language = navigator.languages.find((l) => l.startsWith(`${i18n.locale}-`)) ?? i18n.locale;
    add.mutate({ every, hour: Number(hour), format, to, time_zone: browserTimeZone(), language, node });
  };
  return (
    <form onSubmit={submit}>
      <Stack gap="sm">
        <Select
          label={i18n.t("Frequency")}
          data={frequencies()}
          value={every}
          allowDeselect={false}
          onChange={setEvery}
        />
        <Group grow>
          <Select
            label={i18n.t("Time")}
            data={Array.from({ length: 24 }, (_, h) => ({ value: String(h), label: formatHour(h) }))}
            value={hour}
            allowDeselect={false}
            onChange={setHour}
          />
          <Select
            label={i18n.t("File format")}
            data={["pdf", "csv"].map((f) => ({ value: f, label: f.toUpperCase() }))}
            value={format}
            allowDeselect={false}
            onChange={setFormat}
          />
        </Group>
        <TextInput
          label={i18n.t("Recipients")}
          description={i18n.t("Separate email addresses with commas. Recipients see the same data that you can see.")}
          value={to}
          required
          error={add.error?.message}
          onChange={(e) => setTo(e.currentTarget.value)}
        />
        <Group justify="flex-end">
          <Button type="submit" loading={add.isPending}>
            {i18n.t("Add schedule")}
          </Button>
        </Group>
      </Stack>
    </form>
  );
}
