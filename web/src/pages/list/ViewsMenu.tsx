import { i18n } from "@lingui/core";
import { Alert, Button, Checkbox, Group, Menu, Modal, Stack, Text, TextInput } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { type FormEvent, useState } from "react";
import type { Entity } from "../../api/types";
import { useRemoveView, useSaveView, useViews, type View } from "../../api/views";
import type { Change, Look } from "./look";
import { lookOf, viewOf } from "./views";

interface Props {
  entity: Entity;
  look: Look;
  fields: string; // columns shown
  onChange: Change;
}

// ViewsMenu opens saved views, and saves what is shown as one.
export function ViewsMenu({ entity, look, fields, onChange }: Props) {
  const views = useViews().data?.filter((v) => v.entity === entity.name) ?? [];
  const [saving, save] = useDisclosure();
  const remove = useRemoveView();
  const present = views.find((v) => v.id === look.view);
  const item = (view: View) => (
    <Menu.Item key={view.id} fw={view === present ? 700 : undefined} onClick={() => onChange(lookOf(entity, view))}>
      {view.name}
    </Menu.Item>
  );
  const own = views.filter((v) => !v.shared);
  const shared = views.filter((v) => v.shared);
  return (
    <>
      <Menu position="bottom-start" shadow="md">
        <Menu.Target>
          <Button variant="default" size="xs" rightSection={<span aria-hidden>▾</span>}>
            {present?.name ?? i18n.t("Views")}
          </Button>
        </Menu.Target>
        <Menu.Dropdown>
          <Menu.Item onClick={() => onChange(lookOf(entity))}>{i18n.t("All records")}</Menu.Item>
          {own.length > 0 && <Menu.Label>{i18n.t("Yours")}</Menu.Label>}
          {own.map(item)}
          {shared.length > 0 && <Menu.Label>{i18n.t("Everybody’s")}</Menu.Label>}
          {shared.map(item)}
          <Menu.Divider />
          <Menu.Item onClick={save.open}>{i18n.t("Save this view…")}</Menu.Item>
          {present && (
            <Menu.Item
              color="red"
              onClick={() => present.id && remove.mutate(present.id, { onSuccess: () => onChange({ view: "" }, true) })}
            >
              {i18n.t("Delete the view “{name}”", { name: present.name })}
            </Menu.Item>
          )}
        </Menu.Dropdown>
      </Menu>
      {remove.error && (
        <Text size="sm" c="red" role="alert">
          {remove.error.message}
        </Text>
      )}
      <Modal lockScroll={false} opened={saving} onClose={save.close} title={i18n.t("Save this view")}>
        <SaveView
          entity={entity}
          look={{ ...look, fields }}
          old={present}
          onSaved={(id) => {
            save.close();
            onChange({ view: id, fields }, true);
          }}
        />
      </Modal>
    </>
  );
}

interface SaveProps {
  entity: Entity;
  look: Look;
  old?: View;
  onSaved: (id: string) => void;
}

function SaveView({ entity, look, old, onSaved }: SaveProps) {
  const [name, setName] = useState(old?.name ?? "");
  const [shared, setShared] = useState(old?.shared ?? false);
  const save = useSaveView();
  const view = viewOf(entity, look);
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
          description={i18n.t("A view that has this name already is replaced.")}
          value={name}
          onChange={(e) => setName(e.currentTarget.value)}
          required
          data-autofocus
        />
        <Checkbox
          label={i18n.t("Everybody may use it")}
          checked={shared}
          onChange={(e) => setShared(e.currentTarget.checked)}
        />
        {view.group !== (look.board || look.sums) && <Text size="sm">{i18n.t("This view will open as a table.")}</Text>}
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
