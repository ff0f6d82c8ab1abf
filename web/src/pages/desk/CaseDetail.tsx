import { i18n } from "@lingui/core";
import { Anchor, Button, Group, Select, Skeleton, Text, Title } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { Suspense, useLayoutEffect, useRef, useState } from "react";
import { fetchPage } from "../../api/client";
import { useCanCreate, useSession } from "../../api/currentUser";
import { fileContentUrl } from "../../api/files";
import { queryClient, useEntity, useItem } from "../../api/hooks";
import { etagOf, type Fields, mutate, mutateOnce, newID, type Op, useUsers } from "../../api/records";
import type { Item, RecordRef } from "../../api/types";
import { Avatar } from "../../ui/Avatar";
import { useDraft } from "../../ui/draft";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { translateErased } from "../../ui/erased";
import { FieldValue, RelativeDate } from "../../ui/FieldValue";
import { splitSubject } from "../../ui/form/ActivityComposer";
import { mentionedUsers } from "../../ui/form/mentions";
import { Icon } from "../../ui/Icon";
import { fieldsNamed } from "../../ui/labels";
import { lazy } from "../../ui/lazy";
import { RecordLink } from "../../ui/RecordLink";
import { ComposeButton } from "../email/ComposeButton";
import { Delivery, DeliveryTags } from "../email/Delivery";
import { EmailActions } from "../email/EmailActions";
import { EmailContent } from "../email/EmailContent";
import { WriterTag } from "../email/WriterTag";
import { isOpenCase, toOpenCase } from "./cases";
import { type ConversationEntry, newSubject, useConversation } from "./conversation";
import { Deadline } from "./Deadline";
import css from "./desk.module.css";
import { ReplyForm } from "./ReplyForm";
import { useReplyChannel } from "./useReplyChannel";

const Candidates = lazy(() => import("../record/Candidates").then((m) => ({ default: m.Candidates })));

interface CaseUpdate {
  fields?: Fields; // case fields to update
  reply?: Fields; // fields of a new activity; an email or a portal message takes only the body
  note?: Fields; // fields of a new internal note
  button?: string; // label of the clicked button
}

// CaseDetail shows the selected case with its conversation and the reply form. If it is embedded in the case's page,
// it has no title.
export function CaseDetail({ id, embedded }: { id: string; embedded?: boolean }) {
  const me = useSession().data?.user;
  const canReply = useCanCreate()("activity");
  const item = useItem("case", id);
  const entity = useEntity("case");
  const users = useUsers().data?.items;
  const contactID = (item.data?.contact as RecordRef | undefined)?.id ?? "";
  const contact = useItem("contact", contactID);
  const channel = useReplyChannel(id, contactID);
  const draft = useDraft(`case/${id}/answer`);
  const noteDraft = useDraft(`case/${id}/note`);
  const noteText = String(noteDraft.typed.text ?? "");
  const [reassigning, setReassigning] = useState(false);
  const replyText = String(draft.typed.text ?? "");
  const mutationKey = ["desk", id];
  const updateCase = useMutation({
    mutationKey,
    mutationFn: async ({ fields, reply, note }: CaseUpdate) => {
      const at = new Date().toISOString();
      if (note) {
        await mutateOnce("case.desk", {
          op: "create",
          entity: "activity",
          record: noteDraft.etag || newID(),
          fields: { case: id, at, ...note },
        });
        return noteDraft.dropSent(noteDraft.typed);
      }
      const ops: Op[] = [];
      if (fields && item.data) ops.push({ op: "patch", entity: "case", record: id, etag: etagOf(item.data), fields });
      if (!reply) return void (await mutate("case.desk", ops));
      if (channel.sendEmail) {
        await channel.sendEmail(String(reply.body));
        draft.dropSent(draft.typed); // first, so that retrying a failed update does not send the email again
        if (ops.length > 0) await mutate("case.desk", ops);
        return;
      }
      const entry = channel.portal
        ? { entity: "message", fields: { case: id, body: reply.body } }
        : { entity: "activity", fields: { case: id, at, ...reply } };
      await mutateOnce("case.desk", { op: "create", record: draft.etag || newID(), ...entry }, ops);
      draft.dropSent(draft.typed);
    },
    onSuccess: (_, { note }) => {
      setReassigning(false);
      queryClient.invalidateQueries({ queryKey: ["list", "activity"] });
      if (note) return;
      queryClient.invalidateQueries({ queryKey: ["item", "case", id] });
      queryClient.invalidateQueries({ queryKey: ["list", "case"] });
      queryClient.invalidateQueries({ queryKey: ["list", "message"] });
    },
  });
  if (item.error && !item.data) return <ErrorAlert error={item.error} />;
  if (!item.data || !entity) return <Skeleton height={320} aria-label={i18n.t("Loading")} />;
  const supportCase = toOpenCase(item.data);
  const isOpen = isOpenCase(supportCase);
  const assignedToMe = me && (supportCase.owner as RecordRef | undefined)?.id === me.id;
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
  const mentions = mentionedUsers(noteText, users);
  const noteFields = { kind: "note", ...splitSubject(noteText), ...(mentions.length > 0 && { mentions }) };
  const button = (label: string, change: CaseUpdate, primary = false) => (
    <Button
      size="xs"
      variant={primary ? "filled" : "default"}
      loading={updateCase.isPending && updateCase.variables.button === label}
      disabled={updateCase.isPending || (change.reply && !channel.ready)}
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
  const replyActions = (
    <>
      {replyFields ? (
        button(i18n.t("Reply"), { reply: replyFields, fields: assignmentFields }, true)
      ) : (
        <Button size="xs" disabled>
          {i18n.t("Reply")}
        </Button>
      )}
      {supportCase.status === "pending"
        ? button(i18n.t("Log customer reply"), { fields: { status: "assigned" } })
        : button(replyFields ? i18n.t("Reply and wait for customer") : i18n.t("Wait for customer"), {
            reply: replyFields,
            fields: { status: "pending", ...(me && !supportCase.owner && { owner: me.id }) },
          })}
      {button(replyFields ? i18n.t("Reply and resolve") : i18n.t("Resolve"), {
        reply: replyFields,
        fields: {
          status: "closed",
          ...(me && !supportCase.owner && { owner: me.id }),
          ...(replyFields && { resolution: replyText.trim() }),
        },
      })}
    </>
  );
  return (
    <section className={embedded ? undefined : css.case} aria-label={i18n.t("Current case")}>
      <div className={css.caseHead}>
        {!embedded && (
          <Group gap="xs" wrap="nowrap" align="start">
            <Title order={2} size="h3" flex={1}>
              <RecordLink entity="case" id={id}>
                {translateErased(String(supportCase.subject))}
              </RecordLink>
            </Title>
            {fieldsNamed(entity, ["priority", "status"]).map((f) => (
              <FieldValue key={f.name} field={f} item={supportCase} />
            ))}
          </Group>
        )}
        <Group gap="xs">
          <Text size="xs" c="dimmed" flex="1 1 14rem">
            {[supportCase.number, (supportCase.owner as RecordRef | undefined)?.title ?? i18n.t("Unassigned")]
              .filter(Boolean)
              .join(" · ")}{" "}
            {isOpen && supportCase.due && (
              <>
                · <Deadline supportCase={supportCase} />
              </>
            )}
          </Text>
          {isOpen &&
            me &&
            !assignedToMe &&
            button(i18n.t("Assign to me"), { fields: { owner: me.id, ...assignmentFields } })}
          {isOpen ? (
            <Button
              size="xs"
              variant="default"
              aria-expanded={reassigning}
              onClick={() => setReassigning(!reassigning)}
            >
              {i18n.t("Reassign…")}
            </Button>
          ) : (
            button(i18n.t("Reopen"), { fields: { status: "assigned" } })
          )}
        </Group>
        {reassigning && <ReassignSelect onChoose={(fields) => updateCase.mutate({ fields })} />}
      </div>
      <Suspense>
        <Candidates entity="case" item={item.data} />
      </Suspense>
      <Conversation supportCase={supportCase} />
      <ErrorAlert error={updateCase.error} m="sm" flex="none" />
      {isOpen && canReply && (
        <ReplyForm
          supportCase={supportCase}
          contact={contact.data}
          replyHint={channel.hint}
          emailOption={channel.emailOption}
          replyTo={channel.replyTo}
          reply={draft}
          note={noteDraft}
          replyActions={replyActions}
          noteActions={noteText.trim() !== "" && button(i18n.t("Add note"), { note: noteFields }, true)}
        />
      )}
    </section>
  );
}

// Conversation shows the case's description and the messages since, and scrolls to the latest.
function Conversation({ supportCase }: { supportCase: Item }) {
  const { id, description, created_at: at = "" } = supportCase;
  const { entries: messages, error, showEarlier, isLoadingEarlier } = useConversation(id);
  const first = messages.find((m) => m.kind === "customer");
  const isRepeated = (first?.email || first?.isWebForm) && first.text.includes(String(description));
  const form = messages.find((m) => m.isWebForm);
  const entries: ConversationEntry[] =
    description && !isRepeated && !showEarlier
      ? [{ id, at, author: form?.author, kind: "customer", text: String(description) }, ...messages]
      : messages;
  const lastOutsideEmail = entries.findLast((e) => e.kind === "customer" && !e.email);
  const list = useRef<HTMLOListElement>(null);
  const count = entries.length;
  // Earlier entries load above the one that was first. It stays in place until there is a new entry.
  const [anchor, setAnchor] = useState<{ element?: Element; lastID?: string }>({});
  const lastID = entries.at(-1)?.id;
  const pinned = anchor.lastID === lastID ? anchor.element : undefined;
  useLayoutEffect(() => {
    const element = list.current;
    if (count === 0 || !element) return;
    // Emails load after the list, so it stays at the start of the last entry until the user touches it.
    const observer = new ResizeObserver(() => {
      const last = pinned ?? element.lastElementChild ?? element;
      element.scrollBy(0, last.getBoundingClientRect().top - element.getBoundingClientRect().top);
    });
    for (const entry of element.children) observer.observe(entry);
    const stop = () => observer.disconnect();
    Object.assign(element, { onwheel: stop, onpointerdown: stop, onkeydown: stop });
    return stop;
  }, [count, pinned]);
  const customer = ((supportCase.contact ?? supportCase.lead) as RecordRef | undefined)?.title || i18n.t("Customer");
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll the list
    <ol ref={list} className={css.conversation} aria-label={i18n.t("Conversation")} tabIndex={0}>
      {(error || showEarlier) && (
        <li className={css.earlier}>
          <ErrorAlert error={error} />
          {showEarlier && (
            <Button
              variant="default"
              size="xs"
              loading={isLoadingEarlier}
              onClick={() => {
                setAnchor({ element: list.current?.children[1], lastID });
                showEarlier();
              }}
            >
              {i18n.t("Show earlier messages")}
            </Button>
          )}
        </li>
      )}
      {entries.map((entry) => {
        const author = entry.author ?? (entry.kind === "customer" ? customer : "");
        const subject = newSubject(entry.email, supportCase);
        return (
          <li key={entry.id} data-kind={entry.kind}>
            <Avatar entity="user" title={author.split(" <")[0] ?? ""} size={28} />
            <div>
              <div className={css.author}>
                <b>{author}</b>
                <WriterTag actor={entry.enteredBy} />
                {Boolean(entry.email?.reply_to) && (
                  <span>{`${i18n.t({ id: "label/Reply to", message: "Reply to" })}: ${entry.email?.reply_to}`}</span>
                )}
                {entry.kind === "internal" && (
                  <span>
                    <Icon name="lock" size={12} /> {i18n.t("Internal note")}
                  </span>
                )}
                {entry.email?.third_party ? (
                  <span>
                    {i18n.t({ id: "label/With a third party", message: "With a third party" })}
                    {entry.email.direction === "out" && `: ${entry.email.recipients}`}
                  </span>
                ) : (
                  entry.kind === "reply" && <span>{i18n.t("Public reply")}</span>
                )}
                {entry.email && <DeliveryTags item={entry.email} />}
                <RelativeDate value={entry.at} />
              </div>
              {subject && (
                <Text size="sm" fw={600}>
                  {translateErased(subject)}
                </Text>
              )}
              {entry.email ? (
                <EmailContent id={entry.id} />
              ) : (
                <p>
                  {entry.isFile ? (
                    <Anchor href={fileContentUrl(entry.id)} underline="always">
                      {entry.text}
                    </Anchor>
                  ) : (
                    translateErased(entry.text)
                  )}
                </p>
              )}
              {entry === lastOutsideEmail && (
                <ComposeButton
                  target={{
                    ...(entry.isWebForm && !description
                      ? { entity: "activity", record: entry.id }
                      : { entity: "case", record: id }),
                    forward: true,
                  }}
                  icon="mail"
                  label={i18n.t("Forward")}
                  variant="subtle"
                  size="compact-sm"
                  ms={-8}
                  mt={4}
                />
              )}
              {entry.email && <Delivery item={entry.email} />}
              {entry.email && <EmailActions item={entry.email} onlyForward={!entry.email.third_party} />}
            </div>
          </li>
        );
      })}
    </ol>
  );
}

// ReassignSelect assigns a case to a user or a queue. Assigning it to a queue clears the owner.
function ReassignSelect({ onChoose }: { onChoose: (fields: Fields) => void }) {
  const users = useUsers();
  const queues = useQuery({
    queryKey: ["list", "queue", "names"],
    queryFn: ({ signal }) => fetchPage("queue", { fields: "name", limit: 500 }, signal),
    staleTime: 600_000,
  });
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
