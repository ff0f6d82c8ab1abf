import { i18n } from "@lingui/core";
import { Button, Checkbox, Group, Menu, SegmentedControl, Text, Textarea } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { fetchPage } from "../../api/client";
import { useCanCreate, useSession } from "../../api/currentUser";
import { useEntity } from "../../api/hooks";
import type { Field, Item } from "../../api/types";
import type { DraftState } from "../../ui/draft";
import { MentionTextarea } from "../../ui/form/MentionTextarea";
import { useQuickCreate } from "../../ui/form/NewButton";
import { Icon } from "../../ui/Icon";
import { type ReplyToChoice, ReplyToOption } from "../email/ReplyToOption";
import { ArticlePicker } from "./ArticlePicker";
import { fillPlaceholders } from "./cases";
import css from "./desk.module.css";

const textField: Field = { id: 0, name: "text", label: "", kind: "text" };

interface Props {
  supportCase: Item;
  contact?: Item;
  replyHint: string; // how a reply reaches the customer
  emailOption?: { checked: boolean; onChange: () => void }; // set if the reply can be emailed
  replyTo?: ReplyToChoice;
  // Each has its own draft, so that switching can never turn a note into a reply.
  reply: DraftState;
  note: DraftState;
  replyActions: ReactNode;
  noteActions: ReactNode;
}

// ReplyForm writes a public reply or an internal note.
export function ReplyForm({
  supportCase,
  contact,
  replyHint,
  emailOption,
  replyTo,
  reply,
  note,
  replyActions,
  noteActions,
}: Props) {
  const [mode, setMode] = useState(note.typed.text && !reply.typed.text ? "note" : "reply");
  const agent = useSession().data?.user?.title;
  const replyText = String(reply.typed.text ?? "");
  const insert = (text: string) => reply.typeMessage(textField, [replyText.trim(), text].filter(Boolean).join("\n\n"));
  const placeholders = { customer: contact?.first_name ?? contact?.last_name, number: supportCase.number, agent };
  return (
    <div className={css.composer} data-internal={mode === "note" || undefined}>
      <Group gap="xs">
        <SegmentedControl
          size="xs"
          aria-label={i18n.t("Message type")}
          value={mode}
          onChange={setMode}
          data={[
            { value: "reply", label: i18n.t("Public reply") },
            { value: "note", label: i18n.t("Internal note") },
          ]}
        />
        {mode === "reply" && emailOption && <Checkbox size="xs" label={i18n.t("Send by email")} {...emailOption} />}
        <Text size="xs" c="dimmed" flex="1 1 12rem">
          {mode === "note" ? i18n.t("Only your colleagues can see this note.") : replyHint}
        </Text>
      </Group>
      {mode === "note" ? (
        <MentionTextarea
          aria-label={i18n.t("Your note")}
          placeholder={i18n.t("Write a note. Type @ to mention a colleague.")}
          minRows={3}
          maxRows={10}
          value={String(note.typed.text ?? "")}
          onChange={(text) => note.typeMessage(textField, text)}
        />
      ) : (
        <>
          {replyTo && <ReplyToOption {...replyTo} />}
          <Textarea
            aria-label={i18n.t("Your reply")}
            placeholder={i18n.t("Your reply")}
            autosize
            minRows={3}
            maxRows={10}
            value={replyText}
            onChange={(e) => reply.typeMessage(textField, e.currentTarget.value)}
          />
          <Group gap="xs" align="start">
            <SavedReplies text={replyText} onInsert={(text) => insert(fillPlaceholders(text, placeholders))} />
            <ArticlePicker onInsert={insert} />
          </Group>
        </>
      )}
      <Group gap="xs">{mode === "note" ? noteActions : replyActions}</Group>
    </div>
  );
}

function SavedReplies({ text, onInsert }: { text: string; onInsert: (text: string) => void }) {
  const entity = useEntity("saved_reply");
  const canCreate = useCanCreate()("saved_reply");
  const [create, dialog] = useQuickCreate();
  const { data } = useQuery({
    queryKey: ["list", "saved_reply", "all"],
    queryFn: ({ signal }) => fetchPage("saved_reply", { sort: "name", limit: 200 }, signal),
    enabled: entity !== undefined,
  });
  if (!entity) return null;
  return (
    <>
      <Menu shadow="md" position="top-start" width={320}>
        <Menu.Target>
          <Button size="xs" variant="default" leftSection={<Icon name="message" size={14} />}>
            {entity.plural}
          </Button>
        </Menu.Target>
        <Menu.Dropdown mah={360} style={{ overflowY: "auto" }}>
          {data?.items.length === 0 && (
            <Menu.Label>{i18n.t("Save a reply that you often write, and insert it from here.")}</Menu.Label>
          )}
          {data?.items.map((saved) => (
            <Menu.Item key={saved.id} onClick={() => onInsert(String(saved.body))}>
              {String(saved.name)}
              <Text size="xs" c="dimmed" lineClamp={1}>
                {String(saved.body)}
              </Text>
            </Menu.Item>
          ))}
          {canCreate && (
            <Menu.Item leftSection={<Icon name="plus" size={14} />} onClick={() => create(entity, { body: text })}>
              {i18n.t("New saved reply…")}
            </Menu.Item>
          )}
        </Menu.Dropdown>
      </Menu>
      {dialog}
    </>
  );
}
