import { i18n } from "@lingui/core";
import { Alert, Button, Group, Paper, Stack, Text, Textarea, TextInput, Title } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { ask, page } from "../../api/client";
import { queries, useEntity } from "../../api/hooks";
import { mutateOnce, newID } from "../../api/records";
import { useDraft } from "../../ui/draft";

// Invite lets a contact use the portal, and shows the link if the node does not send it.
export function Invite({ id }: { id: string }) {
  const go = useMutation({ mutationFn: () => ask("POST", `contact/${id}/invitation`, { body: {} }) });
  return (
    <Group gap="sm" align="end">
      <Button variant="default" loading={go.isPending} onClick={() => go.mutate()}>
        {i18n.t("Invite to the portal")}
      </Button>
      {go.data?.path && (
        <TextInput
          flex={1}
          readOnly
          label={i18n.t("Link for the customer")}
          description={i18n.t("It works once, within 3 days. Give it to nobody else.")}
          value={window.location.origin + go.data.path}
          onFocus={(e) => e.currentTarget.select()}
        />
      )}
      {go.data?.sent_to && <Text role="status">{i18n.t("Sent to {email}.", { email: go.data.sent_to })}</Text>}
      {go.error && (
        <Text c="red" role="alert">
          {go.error.message}
        </Text>
      )}
    </Group>
  );
}

// Messages are what the customer and the people here write to each other about a case.
export function Messages({ id }: { id: string }) {
  const field = useEntity("message")?.fields.find((f) => f.name === "body");
  const draft = useDraft(`message/of/${id}`);
  const text = String(draft.typed.body ?? "");
  const said = useQuery({
    queryKey: ["list", "message", id],
    queryFn: ({ signal }) => page("message", { filter: `case=="${id}"`, sort: "created_at", limit: 1000 }, signal),
  });
  const send = useMutation({
    mutationFn: () =>
      mutateOnce("message.create", {
        op: "create",
        entity: "message",
        record: draft.seen || newID(),
        fields: { case: id, body: text },
      }),
    onMutate: () => draft.typed,
    onSuccess: (_, __, sent) => {
      draft.dropSent(sent);
      return queries.invalidateQueries({ queryKey: ["list", "message", id] });
    },
  });
  const time = new Intl.DateTimeFormat(i18n.locale, { dateStyle: "medium", timeStyle: "short" });
  if (!field) return null;
  return (
    <Paper withBorder p="md" onKeyDown={(e) => e.stopPropagation()}>
      <Stack gap="sm">
        <Title order={2}>{i18n.t("Messages with the customer")}</Title>
        {said.data?.items.map((m) => (
          <div key={m.id}>
            <Text size="sm" fw={600}>
              {m.from === "customer" ? i18n.t("Customer") : String(m.created_by ?? "")} ·{" "}
              {time.format(new Date(String(m.created_at)))}
            </Text>
            <Text style={{ whiteSpace: "pre-wrap", overflowWrap: "anywhere" }}>{String(m.body)}</Text>
          </div>
        ))}
        <Textarea
          label={i18n.t("Answer to the customer")}
          autosize
          minRows={2}
          value={text}
          onChange={(e) => draft.say(field, e.currentTarget.value)}
        />
        {send.error && (
          <Alert color="red" role="alert">
            {send.error.message}
          </Alert>
        )}
        <Button w="fit-content" disabled={text.trim() === ""} loading={send.isPending} onClick={() => send.mutate()}>
          {i18n.t("Send to the customer")}
        </Button>
      </Stack>
    </Paper>
  );
}
