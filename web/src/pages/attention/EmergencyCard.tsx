import { i18n } from "@lingui/core";
import { Alert, Button, Card, Group, Stack, Text } from "@mantine/core";
import { useTurnEmergency } from "../../api/attention";
import { usePeople } from "../../api/records";
import type { Item } from "../../api/types";
import { useSession } from "../../api/who";

// EmergencyCard asks somebody to approve a role that a colleague needs for an hour.
export function EmergencyCard({ emergency }: { emergency: Item }) {
  const name = usePeople();
  const turn = useTurnEmergency();
  const own = useSession().data?.actor === emergency.user;
  const until = new Date(String(emergency.until)).toLocaleTimeString(i18n.locale, { timeStyle: "short" });
  const who = name(String(emergency.user));
  const text = i18n.t("{who} asks for the role “{role}” until {until}: {reason}", {
    who,
    role: String(emergency.role),
    until,
    reason: String(emergency.reason),
  });
  return (
    <Card component="article" withBorder data-item={emergency.id} tabIndex={-1} aria-label={text}>
      <Stack gap="sm">
        <Text>{text}</Text>
        {own && <Text size="sm">{i18n.t("Somebody else has to approve it.")}</Text>}
        {turn.error && (
          <Alert color="red" role="alert">
            {turn.error.message}
          </Alert>
        )}
        <Group gap="xs">
          {!own && (
            <Button
              size="xs"
              loading={turn.isPending}
              onClick={() => turn.mutate({ id: emergency.id, verb: "approve" })}
            >
              {i18n.t("Approve")}
            </Button>
          )}
          <Button
            size="xs"
            variant="default"
            disabled={turn.isPending}
            onClick={() => turn.mutate({ id: emergency.id, verb: "end" })}
          >
            {own ? i18n.t("Withdraw") : i18n.t("Refuse")}
          </Button>
        </Group>
      </Stack>
    </Card>
  );
}
