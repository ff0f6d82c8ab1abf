import { i18n } from "@lingui/core";
import { Button, Group, Modal, Stack, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { api } from "../../api/client";
import { reloadSubscriptions, useSubscriptions } from "../../api/subscriptions";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { dateFormat } from "../../ui/format";
import { Secret } from "../../ui/Secret";

// Subscribe creates and revokes the user's iCalendar link.
export default function Subscribe({ onClose }: { onClose: () => void }) {
  const { data, error } = useSubscriptions();
  const create = useMutation({ mutationFn: () => api.post("/agenda/link"), onSuccess: reloadSubscriptions });
  const revoke = useMutation({
    mutationFn: () => api.delete("/agenda/link"),
    onSuccess: () => reloadSubscriptions().then(create.reset),
  });
  const date = data?.calendar_link_at && dateFormat({ dateStyle: "medium" }).format(new Date(data.calendar_link_at));
  return (
    <Modal opened onClose={onClose} title={i18n.t("Subscribe to your calendar")}>
      <Stack>
        <Text size="sm">
          {i18n.t(
            "See your meetings, calls, and tasks in Google Calendar, Outlook, or Apple Calendar. Anyone who has the link can read them.",
          )}
        </Text>
        {create.data ? (
          <Secret
            label={i18n.t("Calendar link")}
            value={new URL(create.data.url, location.origin).href}
            hint={i18n.t("In your calendar program, add a calendar from this URL. It is shown only once.")}
          />
        ) : (
          date && <Text size="sm">{i18n.t("You created a link on {date}. A new link replaces it.", { date })}</Text>
        )}
        <ErrorAlert error={error ?? create.error ?? revoke.error} />
        <Group justify="end">
          {date && (
            <Button variant="default" loading={revoke.isPending} onClick={() => revoke.mutate()}>
              {i18n.t("Revoke link")}
            </Button>
          )}
          {!create.data && (
            <Button loading={create.isPending} onClick={() => create.mutate()}>
              {i18n.t("Create link")}
            </Button>
          )}
        </Group>
      </Stack>
    </Modal>
  );
}
