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
import { page } from "../../api/client";
import { queries, useEntity, useItem } from "../../api/hooks";
import { type Fields, mutate, mutateOnce, newID, type Op, tokenOf } from "../../api/records";
import type { Item } from "../../api/types";
import { ago } from "../../ui/ago";
import { Countdown } from "../../ui/Countdown";
import { useDraft } from "../../ui/draft";
import { choiceOf } from "../../ui/labels";
import { Articles } from "./Articles";
import { dueOf, type Named } from "./cases";
import css from "./desk.module.css";
import { useTalk } from "./talk";

const text = { id: 0, name: "text", label: "", kind: "text" } as const;

interface Change {
  fields?: Fields; // of the case
  says?: Fields; // of a new activity; who uses the portal gets its body as a message
  button?: string; // that was pressed
}

// CaseAtHand is the case that somebody works on: what was said, and what to answer.
export function CaseAtHand({ id, me }: { id: string; me?: Item }) {
  const item = useItem("case", id);
  const entity = useEntity("case");
  const said = useTalk(id);
  const contact = useItem("contact", (item.data?.contact as Named | undefined)?.id ?? "");
  const inPortal = useEntity("message") !== undefined && contact.data?.portal === true;
  const draft = useDraft(`case/${id}/answer`);
  const [handing, setHanding] = useState(false);
  const answer = String(draft.typed.text ?? "");
  const mutationKey = ["desk", id];
  const edit = useMutation({
    mutationKey,
    mutationFn: async ({ fields, says }: Change) => {
      const ops: Op[] = [];
      if (fields && item.data) ops.push({ op: "patch", entity: "case", record: id, seen: tokenOf(item.data), fields });
      if (!says) return void (await mutate("case.desk", ops));
      const words = inPortal
        ? { entity: "message", fields: { case: id, body: says.body } }
        : { entity: "activity", fields: { case: id, at: new Date().toISOString(), ...says } };
      await mutateOnce("case.desk", { op: "create", record: draft.seen || newID(), ...words }, ops);
    },
    onMutate: () => draft.typed,
    onSuccess: (_, { says }, sent) => {
      if (says) draft.dropSent(sent);
      setHanding(false);
      queries.invalidateQueries({ queryKey: ["item", "case", id] });
      queries.invalidateQueries({ queryKey: ["list", "case"] });
      queries.invalidateQueries({ queryKey: ["list", "activity"] });
      queries.invalidateQueries({ queryKey: ["list", "message"] });
    },
  });
  if (item.error && !item.data) return <Alert color="red">{item.error.message}</Alert>;
  if (!item.data || !entity) return <Skeleton height={320} aria-label={i18n.t("Loading")} />;
  const c = dueOf(item.data);
  const status = entity.fields.find((f) => f.name === "status");
  const open = ["new", "assigned", "pending"].includes(String(c.status));
  const mine = me && (c.owner as Named | undefined)?.id === me.id && c.status !== "new";
  const subject = `Re: ${c.subject}`;
  const mail = answer.trim()
    ? {
        kind: "email",
        direction: "out",
        subject,
        body: answer.trim(),
        ...(c.contact ? { contact: (c.contact as Named).id } : {}),
      }
    : undefined;
  const assigned = c.status === "new" ? { status: "assigned", ...(me && { owner: me.id }) } : undefined;
  const button = (label: string, change: Change, main = false) => (
    <Button
      size="compact-sm"
      variant={main ? "filled" : "default"}
      loading={edit.isPending && edit.variables.button === label}
      disabled={edit.isPending || contact.isLoading}
      onClick={(event) => {
        // The second click may come before the button is disabled, or when another stands in its place.
        if (event.detail < 2 && !queries.isMutating({ mutationKey })) edit.mutate({ ...change, button: label });
      }}
    >
      {label}
    </Button>
  );
  return (
    <Paper component="section" withBorder p="md" aria-label={i18n.t("The case at hand")}>
      <Group justify="space-between" align="start" wrap="nowrap">
        <Title order={2} size="h4">
          <Anchor component={Link} to="/$entity/$id" params={{ entity: "case", id } as never} inherit>
            {String(c.subject)}
          </Anchor>
        </Title>
        {status && (
          <Badge variant="light" tt="none">
            {choiceOf(status, String(c.status))}
          </Badge>
        )}
      </Group>
      <Text size="sm" c="dimmed">
        {[c.number, (c.contact as Named | undefined)?.title, (c.owner as Named | undefined)?.title]
          .filter(Boolean)
          .join(" · ")}{" "}
        {open && c.due && (
          <>
            · {c.owes === "answer" ? i18n.t("to be answered in") : i18n.t("to be solved in")}{" "}
            <Countdown until={c.due} what={c.owes === "answer" ? i18n.t("Answer") : i18n.t("Solve")} />
          </>
        )}
      </Text>
      {Boolean(c.description) && <Text className={css.said}>{String(c.description)}</Text>}
      <Stack component="ol" gap="xs" p={0} my="sm" className={css.talk} aria-label={i18n.t("What was said")}>
        {said.map((s) => (
          <li key={s.id} data-direction={s.direction}>
            <Text size="xs" c="dimmed">
              {[s.who, ago(s.at)].filter(Boolean).join(" · ")}
            </Text>
            <Text size="sm" className={css.said}>
              {s.text}
            </Text>
          </li>
        ))}
      </Stack>
      {open ? (
        <Stack gap="xs">
          <Textarea
            label={i18n.t("Your answer")}
            description={
              inPortal ? i18n.t("The customer reads it in the portal.") : i18n.t("It is noted here, and not sent.")
            }
            autosize
            minRows={3}
            maxRows={14}
            value={answer}
            onChange={(e) => draft.say(text, e.currentTarget.value)}
          />
          <Articles onInsert={(body) => draft.say(text, [answer.trim(), body].filter(Boolean).join("\n\n"))} />
          <Group gap="xs">
            {!mine && me && button(i18n.t("Take it"), { fields: { owner: me.id, status: "assigned" } }, !mail)}
            {mail && button(i18n.t("Answer"), { says: mail, fields: assigned }, true)}
            {mail &&
              c.status !== "pending" &&
              button(i18n.t("Answer, and wait for the customer"), { says: mail, fields: { status: "pending" } })}
            {c.status === "pending" && button(i18n.t("The customer has answered"), { fields: { status: "assigned" } })}
            {!mail &&
              c.status !== "pending" &&
              button(i18n.t("Wait for the customer"), { fields: { status: "pending" } })}
            {button(mail ? i18n.t("Answer and solve") : i18n.t("Solve"), {
              says: mail,
              fields: { status: "closed", ...(mail && { resolution: answer.trim() }) },
            })}
            <Button size="compact-sm" variant="subtle" aria-expanded={handing} onClick={() => setHanding(!handing)}>
              {i18n.t("Hand over…")}
            </Button>
          </Group>
          {handing && <HandOver onChoose={(fields) => edit.mutate({ fields })} />}
        </Stack>
      ) : (
        button(i18n.t("Open it again"), { fields: { status: "assigned" } })
      )}
      {edit.error && (
        <Alert color="red" role="alert" mt="sm">
          {edit.error.message}
        </Alert>
      )}
    </Paper>
  );
}

// HandOver gives a case to a colleague or to a queue, where it is nobody's again.
function HandOver({ onChoose }: { onChoose: (fields: Fields) => void }) {
  const of = (entity: string) => ({
    queryKey: ["list", entity, "names"],
    queryFn: ({ signal }: { signal: AbortSignal }) => page(entity, { fields: "name,email", limit: 500 }, signal),
    staleTime: 600_000,
  });
  const users = useQuery(of("user"));
  const all = useQuery(of("queue"));
  const named = (items: Item[] | undefined, kind: string) =>
    (items ?? []).map((item) => ({ value: `${kind}/${item.id}`, label: String(item.name) }));
  return (
    <Select
      label={i18n.t("To whom?")}
      searchable
      autoFocus
      data={[
        { group: i18n.t("Queues"), items: named(all.data?.items, "queue") },
        { group: i18n.t("Colleagues"), items: named(users.data?.items, "owner") },
      ].filter((g) => g.items.length > 0)}
      onChange={(to) => {
        const [kind = "", id] = (to ?? "").split("/");
        if (id) onChoose(kind === "queue" ? { queue: id, owner: null } : { owner: id });
      }}
    />
  );
}
