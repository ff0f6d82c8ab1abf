import { i18n } from "@lingui/core";
import { Alert, Button, Checkbox, Group, Menu, Modal, Stack, Text, TextInput } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { type FormEvent, useState } from "react";
import type { Entity } from "../../api/types";
import { useRemoveView, useSaveView, useViews, type View } from "../../api/views";
import type { ListParams, UpdateParams } from "./params";
import { paramsToView, viewToParams } from "./views";

interface Props {
  entity: Entity;
  params: ListParams;
  fields: string; // comma-separated field names of the visible columns
  onChange: UpdateParams;
}

// ViewsMenu opens saved views and saves the current list as a view.
export function ViewsMenu({ entity, params, fields, onChange }: Props) {
  const views = useViews().data?.filter((v) => v.entity === entity.name) ?? [];
  const [saveDialogOpen, save] = useDisclosure();
  const remove = useRemoveView();
  const current = views.find((v) => v.id === params.view);
  const menuItem = (view: View) => (
    <Menu.Item
      key={view.id}
      fw={view === current ? 700 : undefined}
      onClick={() => onChange(viewToParams(entity, view))}
    >
      {view.name}
    </Menu.Item>
  );
  const privateViews = views.filter((v) => !v.shared);
  const shared = views.filter((v) => v.shared);
  return (
    <>
      <Menu position="bottom-start" shadow="md">
        <Menu.Target>
          <Button variant="default" size="xs" rightSection={<span aria-hidden>▾</span>}>
            {current?.name ?? i18n.t("Saved views")}
          </Button>
        </Menu.Target>
        <Menu.Dropdown>
          <Menu.Item onClick={() => onChange(viewToParams(entity))}>{i18n.t("All records")}</Menu.Item>
          {privateViews.length > 0 && <Menu.Label>{i18n.t("Created by me")}</Menu.Label>}
          {privateViews.map(menuItem)}
          {shared.length > 0 && <Menu.Label>{i18n.t("Shared")}</Menu.Label>}
          {shared.map(menuItem)}
          <Menu.Divider />
          <Menu.Item onClick={save.open}>{i18n.t("Save view…")}</Menu.Item>
          {current && (
            <Menu.Item
              color="red"
              onClick={() => current.id && remove.mutate(current.id, { onSuccess: () => onChange({ view: "" }, true) })}
            >
              {i18n.t("Delete view “{name}”", { name: current.name })}
            </Menu.Item>
          )}
        </Menu.Dropdown>
      </Menu>
      {remove.error && (
        <Text size="sm" c="red" role="alert">
          {remove.error.message}
        </Text>
      )}
      <Modal lockScroll={false} opened={saveDialogOpen} onClose={save.close} title={i18n.t("Save view")}>
        <SaveViewForm
          entity={entity}
          params={{ ...params, fields }}
          existingView={current}
          onSaved={(id) => {
            save.close();
            onChange({ view: id, fields }, true);
          }}
        />
      </Modal>
    </>
  );
}

interface SaveViewFormProps {
  entity: Entity;
  params: ListParams;
  existingView?: View;
  onSaved: (id: string) => void;
}

function SaveViewForm({ entity, params, existingView, onSaved }: SaveViewFormProps) {
  const [name, setName] = useState(existingView?.name ?? "");
  const [shared, setShared] = useState(existingView?.shared ?? false);
  const save = useSaveView();
  const view = paramsToView(entity, params);
  const submit = (event: FormEvent) => {
    event.preventDefault();
    save.mutate(
      { name: name.trim(), entity: entity.name, ...view, shared },
      { onSuccess: (saved) => onSaved(saved.record?.id ?? "") },
    );
  };
  return (
    <form onSubmit={submit}>
      <Stack>
        <TextInput
          label={i18n.t("Name")}
          description={i18n.t("Saving replaces any existing view with this name.")}
          value={name}
          onChange={(e) => setName(e.currentTarget.value)}
          required
          data-autofocus
        />
        <Checkbox
          label={i18n.t("Share with everyone")}
          checked={shared}
          onChange={(e) => setShared(e.currentTarget.checked)}
        />
        {view.group !== (params.board || params.sums) && (
          <Text size="sm">{i18n.t("This view will open as a table.")}</Text>
        )}
        {save.error && <Alert color="red">{save.error.message}</Alert>}
        <Group justify="flex-end">
          <Button type="submit" loading={save.isPending}>
            {i18n.t("Save")}
          </Button>
        </Group>
      </Stack>
    </form>
  );
}
