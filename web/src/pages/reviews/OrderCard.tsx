import { i18n } from "@lingui/core";
import { Button, Card, Group, Stack, Text, TextInput } from "@mantine/core";
import { useState } from "react";
import { useStatus } from "../../api/hooks";
import { useOrderApproval } from "../../api/reviews";
import type { Item } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { AnchorLink } from "../../ui/links";

// OrderCard lets head office approve or reject an order that exceeds the available stock or credit.
export function OrderCard({ order }: { order: Item }) {
  const [reason, setReason] = useState("");
  const setApproval = useOrderApproval();
  const canApprove = useStatus().data?.role === "master";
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
          <AnchorLink to="/$entity/$id" params={{ entity: "order", id: order.id }} underline="always">
            {i18n.t("Order {number}", { number })}
          </AnchorLink>{" "}
          {customer && `(${customer}) `}
          {i18n.t("is pending approval.")} {String(order.shortfall ?? "")}
        </Text>
        {canApprove ? (
          <>
            <TextInput label={i18n.t("Reason")} value={reason} onChange={(e) => setReason(e.currentTarget.value)} />
            <ErrorAlert error={setApproval.error} />
            <Group gap="xs">
              <Button
                size="xs"
                disabled={setApproval.isPending}
                onClick={() => setApproval.mutate({ order, approval: "approved", reason })}
              >
                {i18n.t("Approve")}
              </Button>
              <Button
                size="xs"
                variant="default"
                disabled={setApproval.isPending}
                onClick={() => setApproval.mutate({ order, approval: "refused", reason })}
              >
                {i18n.t("Reject")}
              </Button>
            </Group>
          </>
        ) : (
          <Text size="sm">{i18n.t("Head office will review this order. No action is needed.")}</Text>
        )}
      </Stack>
    </Card>
  );
}
