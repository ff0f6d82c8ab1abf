import { i18n } from "@lingui/core";
import { Alert, Anchor, Button, Card, Group, Stack, Text, TextInput } from "@mantine/core";
import { Link } from "@tanstack/react-router";
import { useState } from "react";
import { useAnswerOrder } from "../../api/attention";
import { useStatus } from "../../api/hooks";
import type { Item } from "../../api/types";

// OrderCard lets head office answer an order for which stock or credit is lacking.
export function OrderCard({ order }: { order: Item }) {
  const [reason, setReason] = useState("");
  const answer = useAnswerOrder();
  const decides = useStatus().data?.role === "master";
  const number = String(order.number ?? "");
  const customer = (order.account as { title?: string } | undefined)?.title;
  return (
    <Card
      component="article"
      withBorder
      data-item={order.id}
      tabIndex={-1}
      aria-label={i18n.t("Order {number}", { number })}
    >
      <Stack gap="sm">
        <Text>
          <Anchor component={Link} to={`/order/${order.id}`} underline="always">
            {i18n.t("Order {number}", { number })}
          </Anchor>{" "}
          {customer && `(${customer}) `}
          {i18n.t("waits for approval.")} {String(order.lacking ?? "")}
        </Text>
        {decides ? (
          <>
            <TextInput label={i18n.t("Reason")} value={reason} onChange={(e) => setReason(e.currentTarget.value)} />
            {answer.error && (
              <Alert color="red" role="alert">
                {answer.error.message}
              </Alert>
            )}
            <Group gap="xs">
              <Button
                size="xs"
                disabled={answer.isPending}
                onClick={() => answer.mutate({ order, approval: "approved", reason })}
              >
                {i18n.t("Approve")}
              </Button>
              <Button
                size="xs"
                variant="default"
                disabled={answer.isPending}
                onClick={() => answer.mutate({ order, approval: "refused", reason })}
              >
                {i18n.t("Refuse")}
              </Button>
            </Group>
          </>
        ) : (
          <Text size="sm">{i18n.t("Head office answers it; you need do nothing.")}</Text>
        )}
      </Stack>
    </Card>
  );
}
