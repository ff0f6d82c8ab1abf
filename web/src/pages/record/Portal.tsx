import { i18n } from "@lingui/core";
import { Button, Group, Paper, Stack, Text, Textarea, TextInput, Title } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { api, fetchPage } from "../../api/client";
import { queryClient, useEntity } from "../../api/hooks";
import { mutateOnce, newID } from "../../api/records";
import { useDraft } from "../../ui/draft";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { formatDateTime } from "../../ui/format";

// PortalInvite invites a contact to the portal. It shows the invitation link if the server does not email
// it.
export function PortalInvite({ id }: { id: string }) {
  const invite = useMutation({ mutationFn: () => api.post("/contact/{id}/invitation", { path: { id } }) });
  return (
    <Group gap="sm" align="end">
      <Button variant="default" loading={invite.isPending} onClick={() => invite.mutate()}>
        {i18n.t("Invite to portal")}
      </Button>
      {invite.data?.path && (
        <TextInput
          flex={1}
          readOnly
          label={i18n.t("Invitation link")}
          description={i18n.t("The link works once and expires in 3 days. Share it only with this customer.")}
          value={window.location.origin + invite.data.path}
          onFocus={(e) => e.currentTarget.select()}
        />
      )}
      {invite.data?.sent_to && <Text role="status">{i18n.t("Sent to {email}.", { email: invite.data.sent_to })}</Text>}
      {invite.error && (
        <Text c="red" role="alert">
          {invite.error.message}
        </Text>
      )}
    </Group>
  );
}

// PortalMessages shows the portal messages of a case and lets the user reply.
export function PortalMessages({ id }: { id: string }) {
  const bodyField = useEntity("message")?.fields.find((f) => f.name === "body");
  const draft = useDraft(`message/of/${id}`);
  const text = String(draft.typed.body ?? "");
  const messages = useQuery({
    queryKey: ["list", "message", id],
    queryFn: ({ signal }) => fetchPage("message", { filter: `case=="${id}"`, sort: "created_at", limit: 1000 }, signal),
  });
  const send = useMutation({
    mutationFn: () =>
      mutateOnce("message.create", {
        op: "create",
        entity: "message",
        record: draft.etag || newID(),
        fields: { case: id, body: text },
      }),
    onMutate: () => draft.typed,
    onSuccess: (_, __, sent) => {
      draft.dropSent(sent);
      return queryClient.invalidateQueries({ queryKey: ["list", "message", id] });
    },
  });
  if (!bodyField) return null;
  return (
    <Paper withBorder radius="lg" p="md" onKeyDown={(e) => e.stopPropagation()}>
      <Stack gap="sm">
        <Title order={2} size="h5">
          {i18n.t("Customer messages")}
        </Title>
        {messages.data?.items.map((m) => (
          <div key={m.id}>
            <Text size="sm" fw={600}>
              {m.from === "customer" ? i18n.t("Customer") : String(m.created_by ?? "")} ·{" "}
              {formatDateTime(String(m.created_at))}
            </Text>
            <Text style={{ whiteSpace: "pre-wrap", overflowWrap: "anywhere" }}>{String(m.body)}</Text>
          </div>
        ))}
        <Textarea
          label={i18n.t("Reply to customer")}
          autosize
          minRows={2}
          value={text}
          onChange={(e) => draft.typeMessage(bodyField, e.currentTarget.value)}
        />
        <ErrorAlert error={send.error} />
        <Button w="fit-content" disabled={text.trim() === ""} loading={send.isPending} onClick={() => send.mutate()}>
          {i18n.t("Send to customer")}
        </Button>
      </Stack>
    </Paper>
  );
}
