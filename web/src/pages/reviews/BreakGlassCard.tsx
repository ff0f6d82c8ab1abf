import { i18n } from "@lingui/core";
import { Button, Card, Group, Stack, Text } from "@mantine/core";
import { useSession } from "../../api/currentUser";
import { useUserName } from "../../api/records";
import { useBreakGlassAction } from "../../api/reviews";
import type { Item } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { formatDate } from "../../ui/format";

// BreakGlassCard shows a pending request for break-glass access. The requester can withdraw it; other
// users can approve or reject it.
export function BreakGlassCard({ request }: { request: Item }) {
  const userName = useUserName();
  const update = useBreakGlassAction();
  const isRequester = useSession().data?.actor === request.user;
  const until = formatDate(String(request.until), { timeStyle: "short" });
  const requester = userName(String(request.user));
  const text = i18n.t("{who} requested the “{role}” role until {until}: {reason}", {
    who: requester,
    role: String(request.role),
    until,
    reason: String(request.reason),
  });
  return (
    <Card component="article" withBorder data-item={request.id} tabIndex={-1} aria-label={text}>
      <Stack gap="sm">
        <Text>{text}</Text>
        {isRequester && <Text size="sm">{i18n.t("Another user must approve this request.")}</Text>}
        <ErrorAlert error={update.error} />
        <Group gap="xs">
          {!isRequester && (
            <Button
              size="xs"
              loading={update.isPending}
              onClick={() => update.mutate({ id: request.id, verb: "approve" })}
            >
              {i18n.t("Approve")}
            </Button>
          )}
          <Button
            size="xs"
            variant="default"
            disabled={update.isPending}
            onClick={() => update.mutate({ id: request.id, verb: "end" })}
          >
            {isRequester ? i18n.t("Withdraw") : i18n.t("Reject")}
          </Button>
        </Group>
      </Stack>
    </Card>
  );
}
