import { i18n } from "@lingui/core";
import {
  Alert,
  Anchor,
  Badge,
  Button,
  Group,
  Paper,
  Select,
  Skeleton,
  Stack,
  Text,
  Textarea,
  Title,
} from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { useState } from "react";
import { fetchPage } from "../../api/client";
import { queryClient, useEntity, useItem } from "../../api/hooks";
import { etagOf, type Fields, mutate, mutateOnce, newID, type Op } from "../../api/records";
import type { Item } from "../../api/types";
import { Countdown } from "../../ui/Countdown";
import { useDraft } from "../../ui/draft";
import { choiceLabel } from "../../ui/labels";
import { formatRelativeTime } from "../../ui/relativeTime";
import { ArticlePicker } from "./ArticlePicker";
import { type RecordRef, toOpenCase } from "./cases";
import { useConversation } from "./conversation";
import css from "./desk.module.css";

const replyField = { id: 0, name: "text", label: "", kind: "text" } as const;

interface CaseUpdate {
  fields?: Fields; // case fields to update
  reply?: Fields; // fields of a new activity; if the contact uses the portal, the body is sent as a portal message instead
  button?: string; // label of the clicked button
}

// CaseDetail shows the selected case with its conversation and the reply form.
export function CaseDetail({ id, me }: { id: string; me?: Item }) {
  const item = useItem("case", id);
  const entity = useEntity("case");
  const conversation = useConversation(id);
  const contact = useItem("contact", (item.data?.contact as RecordRef | undefined)?.id ?? "");
  const contactUsesPortal = useEntity("message") !== undefined && contact.data?.portal === true;
  const draft = useDraft(`case/${id}/answer`);
  const [reassigning, setReassigning] = useState(false);
  const replyText = String(draft.typed.text ?? "");
  const mutationKey = ["desk", id];
  const updateCase = useMutation({
    mutationKey,
    mutationFn: async ({ fields, reply }: CaseUpdate) => {
      const ops: Op[] = [];
      if (fields && item.data) ops.push({ op: "patch", entity: "case", record: id, etag: etagOf(item.data), fields });
      if (!reply) return void (await mutate("case.desk", ops));
      const entry = contactUsesPortal
        ? { entity: "message", fields: { case: id, body: reply.body } }
        : { entity: "activity", fields: { case: id, at: new Date().toISOString(), ...reply } };
      await mutateOnce("case.desk", { op: "create", record: draft.etag || newID(), ...entry }, ops);
    },
    onMutate: () => draft.typed,
    onSuccess: (_, { reply }, sentValues) => {
      if (reply) draft.dropSent(sentValues);
      setReassigning(false);
      queryClient.invalidateQueries({ queryKey: ["item", "case", id] });
      queryClient.invalidateQueries({ queryKey: ["list", "case"] });
      queryClient.invalidateQueries({ queryKey: ["list", "activity"] });
      queryClient.invalidateQueries({ queryKey: ["list", "message"] });
    },
  });
  if (item.error && !item.data) return <Alert color="red">{item.error.message}</Alert>;
  if (!item.data || !entity) return <Skeleton height={320} aria-label={i18n.t("Loading")} />;
  const supportCase = toOpenCase(item.data);
  const status = entity.fields.find((f) => f.name === "status");
  const isOpen = ["new", "assigned", "pending"].includes(String(supportCase.status));
  const assignedToMe = me && (supportCase.owner as RecordRef | undefined)?.id === me.id && supportCase.status !== "new";
  const subject = `Re: ${supportCase.subject}`;
  const replyFields = replyText.trim()
    ? {
        kind: "email",
        direction: "out",
        subject,
        body: replyText.trim(),
        ...(supportCase.contact ? { contact: (supportCase.contact as RecordRef).id } : {}),
      }
    : undefined;
  const assignmentFields =
    supportCase.status === "new" ? { status: "assigned", ...(me && { owner: me.id }) } : undefined;
  const button = (label: string, change: CaseUpdate, primary = false) => (
    <Button
      size="compact-sm"
      variant={primary ? "filled" : "default"}
      loading={updateCase.isPending && updateCase.variables.button === label}
      disabled={updateCase.isPending || contact.isLoading}
      onClick={(event) => {
        // Ignore the second click of a double click. It can arrive before the button is disabled, or hit the
        // button that replaced it.
        if (event.detail < 2 && !queryClient.isMutating({ mutationKey }))
          updateCase.mutate({ ...change, button: label });
      }}
    >
      {label}
    </Button>
  );
  return (
    <Paper component="section" withBorder p="md" aria-label={i18n.t("Current case")}>
      <Group justify="space-between" align="start" wrap="nowrap">
        <Title order={2} size="h4">
          <Anchor component={Link} to="/$entity/$id" params={{ entity: "case", id } as never} inherit>
            {String(supportCase.subject)}
          </Anchor>
        </Title>
        {status && (
          <Badge variant="light" tt="none" flex="none">
            {choiceLabel(status, String(supportCase.status))}
          </Badge>
        )}
      </Group>
      <Text size="sm" c="dimmed">
        {[
          supportCase.number,
          (supportCase.contact as RecordRef | undefined)?.title,
          (supportCase.owner as RecordRef | undefined)?.title,
        ]
          .filter(Boolean)
          .join(" · ")}{" "}
        {isOpen && supportCase.due && (
          <>
            ·{" "}
            <Countdown
              until={supportCase.due}
              prefixes={
                supportCase.nextStep === "respond"
                  ? { due: i18n.t("response due in"), overdue: i18n.t("response overdue by") }
                  : { due: i18n.t("resolution due in"), overdue: i18n.t("resolution overdue by") }
              }
              label={supportCase.nextStep === "respond" ? i18n.t("Response") : i18n.t("Resolution")}
            />
          </>
        )}
      </Text>
      {Boolean(supportCase.description) && <Text className={css.message}>{String(supportCase.description)}</Text>}
      <Stack component="ol" gap="xs" p={0} my="sm" className={css.conversation} aria-label={i18n.t("Conversation")}>
        {conversation.map((conversationEntry) => (
          <li key={conversationEntry.id} data-direction={conversationEntry.direction}>
            <Text size="xs" c="dimmed">
              {[conversationEntry.author, formatRelativeTime(conversationEntry.at)].filter(Boolean).join(" · ")}
            </Text>
            <Text size="sm" className={css.message}>
              {conversationEntry.text}
            </Text>
          </li>
        ))}
      </Stack>
      {isOpen ? (
        <Stack gap="xs">
          <Textarea
            label={i18n.t("Your reply")}
            description={
              contactUsesPortal
                ? i18n.t("The customer will see this reply in the portal.")
                : i18n.t("This reply is logged on the case but not sent to the customer.")
            }
            autosize
            minRows={3}
            maxRows={14}
            value={replyText}
            onChange={(e) => draft.typeMessage(replyField, e.currentTarget.value)}
          />
          <ArticlePicker
            onInsert={(body) => draft.typeMessage(replyField, [replyText.trim(), body].filter(Boolean).join("\n\n"))}
          />
          <Group gap="xs">
            {!assignedToMe &&
              me &&
              button(i18n.t("Assign to me"), { fields: { owner: me.id, status: "assigned" } }, !replyFields)}
            {replyFields && button(i18n.t("Reply"), { reply: replyFields, fields: assignmentFields }, true)}
            {replyFields &&
              supportCase.status !== "pending" &&
              button(i18n.t("Reply and wait for customer"), { reply: replyFields, fields: { status: "pending" } })}
            {supportCase.status === "pending" &&
              button(i18n.t("Log customer reply"), { fields: { status: "assigned" } })}
            {!replyFields &&
              supportCase.status !== "pending" &&
              button(i18n.t("Wait for customer"), { fields: { status: "pending" } })}
            {button(replyFields ? i18n.t("Reply and resolve") : i18n.t("Resolve"), {
              reply: replyFields,
              fields: { status: "closed", ...(replyFields && { resolution: replyText.trim() }) },
            })}
            <Button
              size="compact-sm"
              variant="subtle"
              aria-expanded={reassigning}
              onClick={() => setReassigning(!reassigning)}
            >
              {i18n.t("Reassign…")}
            </Button>
          </Group>
          {reassigning && <ReassignSelect onChoose={(fields) => updateCase.mutate({ fields })} />}
        </Stack>
      ) : (
        button(i18n.t("Reopen"), { fields: { status: "assigned" } })
      )}
      {updateCase.error && (
        <Alert color="red" role="alert" mt="sm">
          {updateCase.error.message}
        </Alert>
      )}
    </Paper>
  );
}

// ReassignSelect assigns a case to a user or a queue. Assigning it to a queue clears the owner.
function ReassignSelect({ onChoose }: { onChoose: (fields: Fields) => void }) {
  const namesQuery = (entity: string) => ({
    queryKey: ["list", entity, "names"],
    queryFn: ({ signal }: { signal: AbortSignal }) => fetchPage(entity, { fields: "name,email", limit: 500 }, signal),
    staleTime: 600_000,
  });
  const users = useQuery(namesQuery("user"));
  const queues = useQuery(namesQuery("queue"));
  const toOptions = (items: Item[] | undefined, kind: string) =>
    (items ?? []).map((item) => ({ value: `${kind}/${item.id}`, label: String(item.name) }));
  return (
    <Select
      label={i18n.t("Assign to")}
      searchable
      autoFocus
      data={[
        { group: i18n.t("Queues"), items: toOptions(queues.data?.items, "queue") },
        { group: i18n.t("Users"), items: toOptions(users.data?.items, "owner") },
      ].filter((g) => g.items.length > 0)}
      onChange={(to) => {
        const [kind = "", id] = (to ?? "").split("/");
        if (id) onChoose(kind === "queue" ? { queue: id, owner: null } : { owner: id });
      }}
    />
  );
}
