import { i18n } from "@lingui/core";
import { Checkbox, TagsInput, TextInput } from "@mantine/core";
import { useState } from "react";
import { api } from "../../api/client";
import { useSchema } from "../../api/hooks";
import { refreshPolled, type Webhook } from "../../api/queue";
import { browsableEntities } from "../../shell/menu";
import { DateInput } from "../../ui/DateInput";
import { ActionDialog } from "../../ui/form/ActionDialog";

const eventTypes = ["*", "created", "updated", "deleted", "restored", "erased"];

interface Props {
  webhook?: Webhook; // undefined to create one
  onSaved: (webhook: Webhook) => void;
  onClose: () => void;
}

export function WebhookDialog({ webhook, onSaved, onClose }: Props) {
  const [name, setName] = useState("");
  const [url, setUrl] = useState(webhook?.url ?? "");
  const [events, setEvents] = useState(webhook?.events ?? []);
  const entities = [...browsableEntities(useSchema().data?.entities ?? []).map((e) => e.name), "*"];
  const save = async () => {
    if (webhook)
      await api.patch("/webhooks/{name}", { path: { name: webhook.name }, body: { url, events } }).then(onSaved);
    else await api.post("/webhooks", { body: { name, url, events } }).then(onSaved);
    await refreshPolled();
  };
  return (
    <ActionDialog title={webhook?.name ?? i18n.t("New webhook")} label={i18n.t("Save")} action={save} onClose={onClose}>
      {!webhook && (
        <TextInput
          label={i18n.t("Name")}
          description={i18n.t("Lowercase letters, digits, and hyphens. It cannot be changed later.")}
          value={name}
          onChange={(e) => setName(e.currentTarget.value)}
          maxLength={64}
          autoCapitalize="off"
          required
          data-autofocus
        />
      )}
      <TextInput
        label={i18n.t("URL")}
        type="url"
        placeholder="https://example.com/hooks"
        value={url}
        onChange={(e) => setUrl(e.currentTarget.value)}
        required
        data-autofocus
      />
      <TagsInput
        label={i18n.t("Events")}
        description={i18n.t("* matches any object or change. Leave this empty if only workflows call the webhook.")}
        data={entities.flatMap((entity) => eventTypes.map((type) => `${entity}.${type}`))}
        value={events}
        onChange={setEvents}
      />
    </ActionDialog>
  );
}

export function ReplayDialog({
  name,
  onQueued,
  onClose,
}: {
  name: string;
  onQueued: (n: number) => void;
  onClose: () => void;
}) {
  const [since, setSince] = useState("");
  const [all, setAll] = useState(false);
  const replay = async () => {
    const body = { all, since: since ? new Date(since).toISOString() : undefined };
    onQueued((await api.post("/webhooks/{name}/replay", { path: { name }, body })).queued);
    await refreshPolled();
  };
  return (
    <ActionDialog title={i18n.t("Replay deliveries")} label={i18n.t("Send again")} action={replay} onClose={onClose}>
      {i18n.t("Failed deliveries are sent again with their original IDs.")}
      <DateInput withTime label={i18n.t("Since (optional)")} value={since} onChange={setSince} data-autofocus />
      <Checkbox
        label={i18n.t("Include successful deliveries")}
        checked={all}
        onChange={(e) => setAll(e.currentTarget.checked)}
      />
    </ActionDialog>
  );
}
