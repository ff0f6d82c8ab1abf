import { i18n } from "@lingui/core";
import { Alert, Button, CloseButton, Group, Modal, Select, Stack, Text, TextInput } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { type FormEvent, useState } from "react";
import { type Mailed, type Schedule, useMails, useRemoveSchedule, useSchedule, useSchedules } from "../../api/reports";
import { useSession } from "../../api/who";
import { unsaved } from "../unsaved";

// Schedules has a report or a dashboard sent by mail, day by day, week by week or month by month.
export function Schedules({ of }: { of: Mailed }) {
  const [opened, { open, close }] = useDisclosure();
  return (
    <>
      <Button size="xs" variant="default" onClick={open}>
        {i18n.t("By mail…")}
      </Button>
      <Modal lockScroll={false} opened={opened} onClose={close} title={i18n.t("Send by mail")}>
        {opened && <Inside of={of} />}
      </Modal>
    </>
  );
}

const everys = () => [
  { value: "day", label: i18n.t("Every day") },
  { value: "week", label: i18n.t("Every Monday") },
  { value: "month", label: i18n.t("On the first of every month") },
];

function Inside({ of }: { of: Mailed }) {
  const { data: mails } = useMails();
  const me = useSession().data?.actor ?? "";
  const schedules = useSchedules(of, me).data ?? [];
  const remove = useRemoveSchedule(of);
  if (!mails) return null;
  return (
    <Stack>
      {!mails.mail && (
        <Alert color="yellow" title={i18n.t("This node sends no mail yet")}>
          {i18n.t(
            "An administrator has to name a mail server in its settings. Until then fetch the file here, by Export.",
          )}
        </Alert>
      )}
      {schedules.map((s) => (
        <Group key={s.id} justify="space-between" wrap="nowrap">
          <div>
            <Text size="sm">{said(s)}</Text>
            {s.last_run && (
              <Text size="xs" c="dimmed">
                {i18n.t("Last sent for {day}", {
                  day: new Date(`${s.last_run}T00:00:00`).toLocaleDateString(i18n.locale),
                })}
              </Text>
            )}
            {s.trouble && (
              <Text size="xs" c="red">
                {s.trouble}
              </Text>
            )}
          </div>
          <CloseButton
            aria-label={i18n.t("No longer: {what}", { what: said(s) })}
            onClick={() => remove.mutate(s.id, { onError: unsaved })}
          />
        </Group>
      ))}
      <Form of={of} node={mails.node} me={me} />
    </Stack>
  );
}

const hourText = (hour: number) =>
  new Date(2000, 0, 1, hour).toLocaleTimeString(i18n.locale, { hour: "numeric", minute: "2-digit" });

const said = (s: Schedule) =>
  i18n.t("{every} at {hour}, as {format}, to {to}", {
    every: everys().find((e) => e.value === s.every)?.label ?? s.every,
    hour: hourText(s.hour ?? 0),
    format: s.format.toUpperCase(),
    to: s.to,
  });

function Form({ of, node, me }: { of: Mailed; node: number; me: string }) {
  const [every, setEvery] = useState<string | null>("week");
  const [hour, setHour] = useState<string | null>("7");
  const [format, setFormat] = useState<string | null>("pdf");
  const [to, setTo] = useState(me);
  const add = useSchedule(of);
  const submit = (event: FormEvent) => {
    event.preventDefault();
    const time_zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
    add.mutate({ every, hour: Number(hour), format, to, time_zone, language: i18n.locale, node });
  };
  return (
    <form onSubmit={submit}>
      <Stack gap="sm">
        <Select label={i18n.t("When")} data={everys()} value={every} allowDeselect={false} onChange={setEvery} />
        <Group grow>
          <Select
            label={i18n.t("At")}
            data={Array.from({ length: 24 }, (_, h) => ({ value: String(h), label: hourText(h) }))}
            value={hour}
            allowDeselect={false}
            onChange={setHour}
          />
          <Select
            label={i18n.t("As")}
            data={["pdf", "csv"].map((f) => ({ value: f, label: f.toUpperCase() }))}
            value={format}
            allowDeselect={false}
            onChange={setFormat}
          />
        </Group>
        <TextInput
          label={i18n.t("To")}
          description={i18n.t("E-mail addresses, with commas between them. They get what you may see.")}
          value={to}
          required
          error={add.error?.message}
          onChange={(e) => setTo(e.currentTarget.value)}
        />
        <Group justify="flex-end">
          <Button type="submit" loading={add.isPending}>
            {i18n.t("Send it from now on")}
          </Button>
        </Group>
      </Stack>
    </form>
  );
}
