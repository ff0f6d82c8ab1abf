import { i18n } from "@lingui/core";
import { Alert, Button, Checkbox, Group, Menu, Modal, Stack, Textarea, TextInput } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { useNavigate } from "@tanstack/react-router";
import { type FormEvent, useState } from "react";
import { placing, type Saved, useArrange, useDashboards, useRemoveReport, useSaveReport } from "../../api/reports";
import type { Schema } from "../../api/types";
import { useSession } from "../../api/who";
import { stockName } from "../../ui/report/names";
import { unsaved } from "../../ui/unsaved";

interface Props {
  schema: Schema;
  saved: Saved;
  asked: Saved;
  changed: boolean;
}

// SaveMenu keeps the report: one's own as it is now, anybody else's as a new one.
export function SaveMenu({ schema, saved, asked, changed }: Props) {
  const me = useSession().data?.actor;
  const navigate = useNavigate();
  const mine = saved.id !== "" && saved.by === me;
  const [asking, ask] = useDisclosure();
  const [anew, setAnew] = useState(false);
  const save = useSaveReport(schema);
  const remove = useRemoveReport();
  const open = (fresh: boolean) => {
    setAnew(fresh);
    save.reset();
    ask.open();
  };
  const done = (id: string) => {
    ask.close();
    navigate({ to: `/reports/${id}`, search: {} as never });
  };
  return (
    <>
      {mine && changed && (
        <Button
          size="xs"
          loading={save.isPending}
          onClick={() => save.mutate(asked, { onSuccess: done, onError: unsaved })}
        >
          {i18n.t("Save")}
        </Button>
      )}
      {!saved.id && (
        <Button size="xs" onClick={() => open(true)}>
          {i18n.t("Save…")}
        </Button>
      )}
      {saved.id && (
        <Menu shadow="md" position="bottom-end">
          <Menu.Target>
            <Button size="xs" variant="default" rightSection={<span aria-hidden>▾</span>}>
              {i18n.t("More")}
            </Button>
          </Menu.Target>
          <Menu.Dropdown>
            {mine && <Menu.Item onClick={() => open(false)}>{i18n.t("Name and sharing…")}</Menu.Item>}
            <Menu.Item onClick={() => open(true)}>{i18n.t("Save as a new report…")}</Menu.Item>
            <Onto report={saved.id} />
            {mine && (
              <Menu.Item
                color="red"
                onClick={() =>
                  remove.mutate(saved.id, { onSuccess: () => navigate({ to: "/reports" }), onError: unsaved })
                }
              >
                {i18n.t("Delete the report")}
              </Menu.Item>
            )}
          </Menu.Dropdown>
        </Menu>
      )}
      <Modal lockScroll={false} opened={asking} onClose={ask.close} title={i18n.t("Save the report")}>
        <Form
          key={String(anew)}
          old={anew ? undefined : asked}
          busy={save.isPending}
          error={save.error?.message}
          onSave={(named) => save.mutate({ ...asked, ...named, id: anew ? "" : saved.id }, { onSuccess: done })}
        />
      </Modal>
    </>
  );
}

// Onto puts the report on a dashboard of one's own.
function Onto({ report }: { report: string }) {
  const me = useSession().data?.actor;
  const own = (useDashboards().data ?? []).filter((d) => d.by === me);
  const [first] = own;
  const navigate = useNavigate();
  const arrange = useArrange("");
  if (!first) return null;
  return (
    <>
      <Menu.Divider />
      {own.map((d) => (
        <Menu.Item
          key={d.id}
          onClick={() =>
            arrange.mutate(placing(d.id, { report, place: Date.now() / 1000, width: 2 }), {
              onSuccess: () => navigate({ to: `/dashboards/${d.id}` }),
              onError: unsaved,
            })
          }
        >
          {i18n.t("Put it on “{name}”", { name: stockName(d) })}
        </Menu.Item>
      ))}
      <Menu.Divider />
    </>
  );
}

type Named = Pick<Saved, "name" | "shared" | "description">;

function Form(props: { old?: Saved; busy: boolean; error?: string; onSave: (named: Named) => void }) {
  const { old, busy, error, onSave } = props;
  const [name, setName] = useState(old?.name ?? "");
  const [description, setDescription] = useState(old?.description ?? "");
  const [shared, setShared] = useState(old?.shared ?? false);
  const submit = (event: FormEvent) => {
    event.preventDefault();
    onSave({ name: name.trim(), description: description.trim(), shared });
  };
  return (
    <form onSubmit={submit}>
      <Stack>
        <TextInput
          label={i18n.t("Name")}
          value={name}
          onChange={(e) => setName(e.currentTarget.value)}
          required
          maxLength={120}
          data-autofocus
        />
        <Textarea
          label={i18n.t("What it is for")}
          autosize
          maxLength={1000}
          value={description}
          onChange={(e) => setDescription(e.currentTarget.value)}
        />
        <Checkbox
          label={i18n.t("Everybody may use it")}
          checked={shared}
          onChange={(e) => setShared(e.currentTarget.checked)}
        />
        {error && <Alert color="red">{error}</Alert>}
        <Group justify="flex-end">
          <Button type="submit" loading={busy}>
            {i18n.t("Save")}
          </Button>
        </Group>
      </Stack>
    </form>
  );
}
