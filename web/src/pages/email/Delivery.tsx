import { i18n } from "@lingui/core";
import { Button, Group, Text } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { useMutation } from "@tanstack/react-query";
import { Suspense } from "react";
import { api } from "../../api/client";
import { currentActor, useCanCreate, useSession } from "../../api/currentUser";
import { refreshEmails } from "../../api/email";
import { serverText } from "../../api/errorText";
import { useEntity, useItem, useStatus } from "../../api/hooks";
import { etagOf, removeRecord } from "../../api/records";
import type { Item } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { fieldsNamed } from "../../ui/labels";
import { lazy } from "../../ui/lazy";
import { ChoiceTag, Tag } from "../../ui/Tag";
import { isAuthoredBy, isAutomatic } from "./author";

const EditDialog = lazy(() => import("./EditDialog").then((m) => ({ default: m.EditDialog })));

type Action = [label: string, onClick: () => void];

// useOfflineNotice explains, at an offline branch, that messages wait.
export function useOfflineNotice(): string | undefined {
  const status = useStatus().data;
  if (!status || status.role === "master" || status.sync?.state !== "offline") return undefined;
  return i18n.t("Your branch is offline. The message will be sent when the connection is restored.");
}

// DeliveryTags shows an activity's delivery state, and marks automatic messages and senders that may be forged.
export function DeliveryTags({ item }: { item: Item }) {
  const activity = useEntity("activity");
  const fields = activity ? fieldsNamed(activity, ["delivery", "automatic", "authentication_failed"]) : [];
  return fields
    .filter((f) => item[f.name])
    .map((f) =>
      item[f.name] === true ? (
        <Tag key={f.name} color="red">
          {f.label}
        </Tag>
      ) : (
        <ChoiceTag key={f.name} field={f} value={String(item[f.name])} />
      ),
    );
}

// Delivery explains why an email or fax has not arrived, and offers the next step.
export function Delivery({ item }: { item: Item }) {
  const state = String(item.delivery);
  const canSend = useCanCreate()("activity");
  const offlineNotice = useOfflineNotice();
  const [confirming, confirmation] = useDisclosure();
  const [editing, editDialog] = useDisclosure();
  const run = useMutation({ mutationFn: (request: () => Promise<unknown>) => request(), onSettled: refreshEmails });
  const send = () => api.post("/emails/{id}/send", { path: { id: item.id } });
  const cancel = () => api.post("/emails/{id}/cancel", { path: { id: item.id } });
  const userID = useSession().data?.user?.id ?? "";
  const user = useItem("user", item.delivery && state !== "sent" ? userID : "").data;
  const isAuthor = isAuthoredBy(item, currentActor(), user);
  const remove: Action = [
    i18n.t("Delete draft"),
    () => run.mutate(() => removeRecord("activity", item.id, etagOf(item))),
  ];
  const edit: Action[] = isAuthor && item.kind === "email" ? [[i18n.t("Edit"), editDialog.open]] : [];
  const authorActions: Record<string, Action[]> = {
    draft: [[i18n.t("Send"), () => run.mutate(send)], ...edit, remove],
    queued: [[i18n.t("Cancel sending"), () => run.mutate(cancel)]],
    failed: [[i18n.t("Send again"), () => run.mutate(send)], ...edit],
    unknown: [[i18n.t("Send again"), confirmation.open]],
  };
  const actions: typeof authorActions = isAuthor || isAutomatic(item) ? authorActions : { draft: [remove] };
  const note = serverText(String(item.delivery_note ?? ((state === "queued" && offlineNotice) || "")));
  if (!note && !actions[state] && !run.error) return null;
  return (
    <Group gap="4px 0.5rem" my={4}>
      {note && (
        <Text
          span
          size="xs"
          role="status"
          c={["failed", "bounced"].includes(state) ? "var(--mantine-color-error)" : "var(--app-warning)"}
        >
          {note}
        </Text>
      )}
      {canSend &&
        actions[state]?.map(([label, action]) => (
          // The second click of a double click could hit the button of the next state.
          <Button
            key={label}
            size="compact-sm"
            variant="default"
            disabled={run.isPending}
            onClick={(e) => e.detail < 2 && action()}
          >
            {label}
          </Button>
        ))}
      <ErrorAlert error={run.error} />
      <Suspense>{editing && <EditDialog id={item.id} onClose={editDialog.close} />}</Suspense>
      {confirming && (
        <ActionDialog
          title={i18n.t("Send again")}
          label={i18n.t("Send again")}
          action={() => send().then(refreshEmails)}
          onClose={confirmation.close}
        >
          {i18n.t("This message may already have arrived. If you send it again, the recipient may get it twice.")}
        </ActionDialog>
      )}
    </Group>
  );
}
