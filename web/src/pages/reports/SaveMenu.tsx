import { i18n } from "@lingui/core";
import { Button, Checkbox, Group, Menu, Modal, Stack, Textarea, TextInput } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { useNavigate } from "@tanstack/react-router";
import { type FormEvent, useState } from "react";
import { useSession } from "../../api/currentUser";
import {
  addCardOps,
  type SavedReport,
  useArrangeCards,
  useDashboards,
  useRemoveReport,
  useSaveReport,
} from "../../api/reports";
import type { Schema } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { Icon } from "../../ui/Icon";
import { notifySaveError } from "../../ui/notifySaveError";
import { displayName } from "../../ui/report/names";

interface Props {
  schema: Schema;
  saved: SavedReport;
  draft: SavedReport;
  changed: boolean;
}

// SaveMenu saves the report. Another user's report can only be saved as a copy.
export function SaveMenu({ schema, saved, draft, changed }: Props) {
  const me = useSession().data?.actor;
  const navigate = useNavigate();
  const isOwner = saved.id !== "" && saved.owner === me;
  const [dialogOpen, dialog] = useDisclosure();
  const [asNew, setAsNew] = useState(false);
  const save = useSaveReport(schema);
  const remove = useRemoveReport();
  const openSaveDialog = (saveAsNew: boolean) => {
    setAsNew(saveAsNew);
    save.reset();
    dialog.open();
  };
  const onSaved = (id: string) => {
    dialog.close();
    navigate({ to: "/reports/$id", params: { id }, search: {} });
  };
  return (
    <>
      {isOwner && changed && (
        <Button
          size="xs"
          loading={save.isPending}
          onClick={() => save.mutate(draft, { onSuccess: onSaved, onError: notifySaveError })}
        >
          {i18n.t("Save")}
        </Button>
      )}
      {!saved.id && (
        <Button size="xs" onClick={() => openSaveDialog(true)}>
          {i18n.t("Save…")}
        </Button>
      )}
      {saved.id && (
        <Menu shadow="md" position="bottom-end">
          <Menu.Target>
            <Button size="xs" variant="default" rightSection={<Icon name="expand" size={14} />}>
              {i18n.t("More")}
            </Button>
          </Menu.Target>
          <Menu.Dropdown>
            {isOwner && <Menu.Item onClick={() => openSaveDialog(false)}>{i18n.t("Edit details…")}</Menu.Item>}
            <Menu.Item onClick={() => openSaveDialog(true)}>{i18n.t("Save as new report…")}</Menu.Item>
            <AddToDashboard report={saved.id} />
            {isOwner && (
              <Menu.Item
                color="red"
                onClick={() =>
                  remove.mutate(saved.id, { onSuccess: () => navigate({ to: "/reports" }), onError: notifySaveError })
                }
              >
                {i18n.t("Delete report")}
              </Menu.Item>
            )}
          </Menu.Dropdown>
        </Menu>
      )}
      <Modal lockScroll={false} opened={dialogOpen} onClose={dialog.close} title={i18n.t("Save report")}>
        <DetailsForm
          key={String(asNew)}
          existingReport={asNew ? undefined : draft}
          busy={save.isPending}
          error={save.error?.message}
          onSave={(details) => save.mutate({ ...draft, ...details, id: asNew ? "" : saved.id }, { onSuccess: onSaved })}
        />
      </Modal>
    </>
  );
}

// AddToDashboard adds the report to one of the user's dashboards.
function AddToDashboard({ report }: { report: string }) {
  const me = useSession().data?.actor;
  const ownDashboards = (useDashboards().data ?? []).filter((d) => d.owner === me);
  const [first] = ownDashboards;
  const navigate = useNavigate();
  const arrange = useArrangeCards("");
  if (!first) return null;
  return (
    <>
      <Menu.Divider />
      {ownDashboards.map((d) => (
        <Menu.Item
          key={d.id}
          onClick={() =>
            arrange.mutate(addCardOps(d.id, { report, position: Date.now() / 1000, width: 2 }), {
              onSuccess: () => navigate({ to: "/dashboards/$id", params: { id: d.id } }),
              onError: notifySaveError,
            })
          }
        >
          {i18n.t("Add to “{name}”", { name: displayName(d) })}
        </Menu.Item>
      ))}
      <Menu.Divider />
    </>
  );
}

type ReportDetails = Pick<SavedReport, "name" | "shared" | "description">;

function DetailsForm(props: {
  existingReport?: SavedReport;
  busy: boolean;
  error?: string;
  onSave: (details: ReportDetails) => void;
}) {
  const { existingReport, busy, error, onSave } = props;
  const [name, setName] = useState(existingReport?.name ?? "");
  const [description, setDescription] = useState(existingReport?.description ?? "");
  const [shared, setShared] = useState(existingReport?.shared ?? false);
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
          label={i18n.t("Description")}
          autosize
          maxLength={1000}
          value={description}
          onChange={(e) => setDescription(e.currentTarget.value)}
        />
        <Checkbox
          label={i18n.t("Share with everyone")}
          checked={shared}
          onChange={(e) => setShared(e.currentTarget.checked)}
        />
        <ErrorAlert error={error} />
        <Group justify="flex-end">
          <Button type="submit" loading={busy}>
            {i18n.t("Save")}
          </Button>
        </Group>
      </Stack>
    </form>
  );
}
