import { i18n } from "@lingui/core";
import { Switch } from "@mantine/core";
import { api } from "../../api/client";
import { useQueueAction } from "../../api/queue";
import type { Workflow } from "../../api/workflows";
import { notifySaveError } from "../../ui/notifySaveError";

export function EnabledSwitch({ workflow: { definition, disabled } }: { workflow: Workflow }) {
  const action = useQueueAction();
  const toggle = () =>
    api.post(`/workflows/{name}/${disabled ? "enable" : "disable"}`, { path: { name: definition.name } });
  return (
    <Switch
      label={i18n.t("Enabled")}
      checked={!disabled}
      onChange={() => action.mutate(toggle, { onError: notifySaveError })}
    />
  );
}
