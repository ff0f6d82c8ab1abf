import { i18n } from "@lingui/core";
import { Button, Group, Text, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { api } from "../../api/client";

// PortalInvite invites a contact to the portal. It shows the invitation link if the server does not email
// it.
export function PortalInvite({ id }: { id: string }) {
  const invite = useMutation({ mutationFn: () => api.post("/contact/{id}/invitation", { path: { id } }) });
  return (
    <Group gap="sm" align="end">
      <Button variant="default" loading={invite.isPending} onClick={() => invite.mutate()}>
        {i18n.t("Invite to portal")}
      </Button>
      {invite.data?.url && (
        <TextInput
          flex={1}
          readOnly
          label={i18n.t("Invitation link")}
          description={
            invite.data.url.includes("#") &&
            i18n.t("The link works once and expires in 3 days. Share it only with this customer.")
          }
          value={new URL(invite.data.url, location.origin).href}
          onFocus={(e) => e.currentTarget.select()}
        />
      )}
      {invite.data?.postponed && (
        <Text role="status">
          {invite.data.url
            ? i18n.t("The email is delayed. You can share the link yourself.")
            : i18n.t("The email is delayed. It will be sent automatically.")}
        </Text>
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
