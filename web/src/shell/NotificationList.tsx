import { i18n } from "@lingui/core";
import { Button, Group, NativeSelect, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { api } from "../api/client";
import { useMarkRead, useNotifications } from "../api/notifications";
import { reloadSubscriptions, useSubscriptions } from "../api/subscriptions";
import type { Api } from "../api/types";
import { ErrorAlert } from "../ui/ErrorAlert";
import { EmptyState, RowsSkeleton } from "../ui/Panel";
import { Rows } from "../ui/Rows";
import { Tag } from "../ui/Tag";
import { UpdateRow } from "../ui/UpdateRow";

// NotificationList shows the user's notifications. Opening one marks it as read.
export function NotificationList({ onOpen }: { onOpen: () => void }) {
  const { data: items, error } = useNotifications();
  const markRead = useMarkRead();
  const unread = items?.filter((n) => n.unread).map((n) => n.key) ?? [];
  const failure = error ?? markRead.error;
  return (
    <>
      <Group justify="space-between" mih={28}>
        <Title order={2} size="h5">
          {i18n.t("Notifications")}
        </Title>
        {unread.length > 0 && (
          <Button
            size="compact-sm"
            variant="subtle"
            loading={markRead.isPending}
            onClick={() => markRead.mutate(unread)}
          >
            {i18n.t("Mark all as read")}
          </Button>
        )}
      </Group>
      <EmailSetting />
      <ErrorAlert error={failure} />
      {!items && !error && <RowsSkeleton />}
      {items?.length === 0 && (
        <EmptyState
          icon="bell"
          title={i18n.t("No notifications")}
          hint={i18n.t("Mentions, assignments, and due tasks appear here. Follow a record to see its changes too.")}
        />
      )}
      <Rows>
        {items?.map((n) => (
          <UpdateRow
            key={n.key}
            update={n}
            marker={n.unread && <Tag color="cyan">{i18n.t("Unread")}</Tag>}
            onOpen={() => {
              if (n.unread) markRead.mutate([n.key]);
              onOpen();
            }}
          />
        ))}
      </Rows>
    </>
  );
}

type Emailed = Api["NotificationEmail"]["email"];

function EmailSetting() {
  const { data, error } = useSubscriptions();
  const save = useMutation({
    mutationFn: (email: Emailed) => api.put("/notifications/settings", { body: { email } }),
    onSuccess: reloadSubscriptions,
  });
  const lacksServer = data && data.email !== "none" && !data.mail_server;
  return (
    <>
      <NativeSelect
        size="xs"
        my={6}
        aria-label={i18n.t("Email notifications")}
        disabled={!data}
        value={save.isPending ? save.variables : (data?.email ?? "none")}
        data={[
          { value: "none", label: i18n.t("Don’t email me") },
          { value: "reminders", label: i18n.t("Email me reminders and due tasks") },
          { value: "all", label: i18n.t("Email me all notifications") },
        ]}
        error={lacksServer && i18n.t("Emails start when an administrator sets up outgoing email.")}
        onChange={(e) => save.mutate(e.currentTarget.value as Emailed)}
      />
      <ErrorAlert error={error ?? save.error} />
    </>
  );
}
