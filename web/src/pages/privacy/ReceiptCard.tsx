import { i18n } from "@lingui/core";
import { Badge, Button, Card, Group, Stack, Text } from "@mantine/core";
import { saveBlob } from "../../api/download";
import { useReceipt } from "../../api/privacy";
import { formatDate } from "../../ui/format";

// ReceiptCard shows which nodes have completed an erasure.
export function ReceiptCard({ id }: { id: string }) {
  const { data: receipt, error } = useReceipt(id);
  if (!receipt) return error ? <Text>{error.message}</Text> : null;
  const requested = formatDate(receipt.requested_at);
  const labels = { erased: i18n.t("erased"), pending: i18n.t("pending"), removed: i18n.t("node removed") };
  return (
    <Card withBorder component="article" aria-label={`${requested} ${receipt.reason ?? ""}`}>
      <Stack gap="xs">
        <Group justify="space-between">
          <Text fw={600}>
            {requested} · {receipt.reason}
          </Text>
          <Badge color={receipt.complete ? "green.9" : "orange.9"} tt="none">
            {receipt.complete
              ? i18n.t("Erased on all nodes")
              : i18n.t("{n, plural, one {# node} other {# nodes}} pending", { n: receipt.pending })}
          </Badge>
        </Group>
        <Text size="sm">{receipt.nodes.map((n) => `${n.site} ${n.node}: ${labels[n.state]}`).join(" · ")}</Text>
        <Button
          size="xs"
          variant="default"
          style={{ alignSelf: "start" }}
          onClick={() => saveBlob(new Blob([receipt.signed], { type: "text/plain" }), `receipt-${id}.txt`)}
        >
          {i18n.t("Download signed receipt")}
        </Button>
      </Stack>
    </Card>
  );
}
