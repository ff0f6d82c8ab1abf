import { i18n } from "@lingui/core";
import { Button, Checkbox, Group, Stack, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { serverText } from "../../api/errorText";
import { queryClient } from "../../api/hooks";
import { useRecords } from "../../api/lists";
import { etagOf, updateRecord } from "../../api/records";
import type { Item, RecordRef } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { RelativeDate } from "../../ui/FieldValue";
import { ButtonLink } from "../../ui/links";
import { EmptyState, Panel, RowsSkeleton } from "../../ui/Panel";

const explanations = (): Record<string, string> => ({
  junk: i18n.t("The mail server marked it as spam."),
  automatic: i18n.t("It looks like an automatic reply or a bounce, so it opened no case."),
  own_address: i18n.t("It comes from one of your own addresses, and names no customer."),
  echo: i18n.t("It looks like your own email, returned by a mailing list."),
  system_email: i18n.t("Tradepost sent it. It may have a sign-in link, so only its addresses can be stored."),
  sender_limit: i18n.t("Its sender has opened too many cases in one hour. Check for a mail loop."),
  rejected: i18n.t("The email or its case was rejected."),
  incomplete: i18n.t("Only part of it was stored."),
  unreadable: i18n.t("It could not be read."),
  deleted: i18n.t("It was deleted or erased. You can restore deleted email from the recycle bin."),
});

// HeldEmails lists the email that was not stored or opened no case, so that the user can accept or dismiss it.
export function HeldEmails() {
  const [withDismissed, setWithDismissed] = useState(false);
  const list = useRecords({
    entity: "held_email",
    filter: withDismissed ? 'status != "stored"' : 'status in ["held", "accepted"]',
    sort: "-at",
    fields: "subject,sender,mailbox,at,reason,status,description,activity,preview",
  });
  const emails = list.data?.pages.flatMap((page) => page.items);
  return (
    <Stack maw={960} py="sm" style={{ overflowY: "auto" }}>
      <Checkbox
        label={i18n.t("Show dismissed email")}
        checked={withDismissed}
        onChange={(e) => setWithDismissed(e.currentTarget.checked)}
      />
      <ErrorAlert error={list.error} />
      {list.isPending && <RowsSkeleton />}
      {emails?.length === 0 && (
        <EmptyState
          icon="mail"
          title={i18n.t("No emails here")}
          hint={i18n.t("Email that was not stored or opened no case is listed here, with the reason.")}
        />
      )}
      {emails?.map((email) => (
        <div key={email.id}>
          <HeldEmail email={email} />
        </div>
      ))}
      {list.hasNextPage && (
        <Group>
          <Button variant="default" onClick={() => list.fetchNextPage()}>
            {i18n.t("Show more")}
          </Button>
        </Group>
      )}
    </Stack>
  );
}

function HeldEmail({ email }: { email: Item }) {
  const change = useMutation({
    mutationFn: (status: string) => updateRecord("held_email", email.id, etagOf(email), { status }),
    onSuccess: () => queryClient.invalidateQueries({ queryKey: ["list", "held_email"] }),
  });
  const activity = email.activity as RecordRef | undefined;
  const exists = email.reason !== "deleted";
  return (
    <Panel title={String(email.subject ?? i18n.t("(no subject)"))}>
      <Stack gap="xs" style={{ overflowWrap: "anywhere" }}>
        <Text size="sm" c="dimmed">
          {[email.sender, email.mailbox].filter(Boolean).join(" → ")} · <RelativeDate value={String(email.at)} />
        </Text>
        <Text size="sm">
          {explanations()[String(email.reason)]}{" "}
          {serverText(String(email.description ?? "")).replace(/^./, (first) => first.toUpperCase())}
        </Text>
        {Boolean(email.preview) && (
          <Text size="sm" c="dimmed" lineClamp={3}>
            {String(email.preview)}
          </Text>
        )}
        <ErrorAlert error={change.error} />
        <Group gap="xs">
          {email.status === "accepted" ? (
            <Text size="sm">{i18n.t("Accepted. Waiting for head office to read it from the mailbox.")}</Text>
          ) : (
            exists && (
              <Button size="xs" disabled={change.isPending} onClick={() => change.mutate("accepted")}>
                {i18n.t("Accept")}
              </Button>
            )
          )}
          {email.status !== "dismissed" && (
            <Button size="xs" variant="default" disabled={change.isPending} onClick={() => change.mutate("dismissed")}>
              {i18n.t("Dismiss")}
            </Button>
          )}
          {exists && activity && (
            <ButtonLink size="xs" variant="subtle" to="/emails" search={{ email: activity.id }}>
              {i18n.t("Read email")}
            </ButtonLink>
          )}
        </Group>
      </Stack>
    </Panel>
  );
}
