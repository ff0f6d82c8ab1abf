import { i18n } from "@lingui/core";
import { Button, Checkbox, Group, Modal, Stack, Text, TextInput } from "@mantine/core";
import { type FormEvent, useState } from "react";
import type { Entity } from "../../api/types";
import { useSaveView, type View } from "../../api/views";
import { ErrorAlert } from "../../ui/ErrorAlert";
import type { ListParams } from "./params";
import { paramsToView } from "./views";

interface Props {
  entity: Entity;
  params: ListParams;
  existingView?: View;
  onSaved: (id: string) => void;
  onClose: () => void;
}

// SaveViewDialog saves the current list as a view.
export function SaveViewDialog({ entity, params, existingView, onSaved, onClose }: Props) {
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
    <Modal lockScroll={false} opened onClose={onClose} title={i18n.t("Save view")}>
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
          {view.group !== (params.board || params.group) && (
            <Text size="sm">{i18n.t("This view will open as a table.")}</Text>
          )}
          <ErrorAlert error={save.error} />
          <Group justify="flex-end">
            <Button type="submit" loading={save.isPending}>
              {i18n.t("Save")}
            </Button>
          </Group>
        </Stack>
      </form>
    </Modal>
  );
}
