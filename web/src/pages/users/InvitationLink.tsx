import { i18n } from "@lingui/core";
import { Alert, Button, Group, Stack, Text } from "@mantine/core";
import { type Invitation, invitationUrl } from "../../api/users";
import { formatDate } from "../../ui/format";
import { Secret } from "../../ui/Secret";

// InvitationLink shows an invitation link for the administrator to share.
export function InvitationLink({
  invitation,
  email,
  onClose,
}: {
  invitation: Invitation;
  email: string;
  onClose?: () => void;
}) {
  const until = formatDate(invitation.expires_at, { dateStyle: "full", timeStyle: "short" });
  const url = invitation.trust_url;
  const trust = url ? i18n.t("If the browser shows a security warning, first follow the steps at {url}", { url }) : "";
  const message = new URLSearchParams({
    subject: i18n.t("Your invitation"),
    body: `${i18n.t("Use this link to set your password:")}\n\n${invitationUrl(invitation)}\n\n${trust}`.trim(),
  });
  return (
    <Stack>
      {invitation.postponed && (
        <Alert color="yellow">{i18n.t("The email is delayed. You can share the link yourself.")}</Alert>
      )}
      {invitation.waiting_branch && (
        <Alert color="yellow">
          {i18n.t(
            "The branch {site} has not joined yet, so the link leads to head office. For a link to the branch, invite the user again after it has joined.",
            { site: invitation.waiting_branch },
          )}
        </Alert>
      )}
      <Secret
        label={i18n.t("Link for {email}", { email })}
        value={invitationUrl(invitation)}
        hint={i18n.t(
          "This link works once and expires {until}. Anyone who has it can set the password, so send it only to this user.",
          {
            until,
          },
        )}
      />
      {trust && <Text size="sm">{trust}</Text>}
      <Group>
        <Button
          variant="default"
          component="a"
          href={`mailto:${encodeURIComponent(email)}?${message.toString().replaceAll("+", "%20")}`}
        >
          {i18n.t("Send by email")}
        </Button>
        {onClose && (
          <Button variant="default" onClick={onClose}>
            {i18n.t("Done")}
          </Button>
        )}
      </Group>
    </Stack>
  );
}
