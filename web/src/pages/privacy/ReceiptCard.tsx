import { i18n } from "@lingui/core";
import { Badge, Button, Card, Group, Stack, Text } from "@mantine/core";
import { save } from "../../api/download";
import { useReceipt } from "../../api/privacy";

// ReceiptCard says which nodes have forgotten a person.
export function ReceiptCard({ id }: { id: string }) {
  const { data: receipt, error } = useReceipt(id);
  if (!receipt) return error ? <Text>{error.message}</Text> : null;
  const asked = new Date(receipt.asked).toLocaleDateString(i18n.locale, { dateStyle: "medium" });
  const words = { forgotten: i18n.t("forgotten"), pending: i18n.t("not yet"), removed: i18n.t("node removed") };
  return (
    <Card withBorder component="article" aria-label={`${asked} ${receipt.reason ?? ""}`}>
      <Stack gap="xs">
        <Group justify="space-between">
          <Text fw={600}>
            {asked} · {receipt.reason}
          </Text>
          <Badge color={receipt.complete ? "green.9" : "orange.9"} tt="none">
            {receipt.complete
              ? i18n.t("forgotten everywhere")
              : i18n.t("{n, plural, one {# node is} other {# nodes are}} not done yet", { n: receipt.pending })}
          </Badge>
        </Group>
        <Text size="sm">{receipt.nodes.map((n) => `${n.site} ${n.node}: ${words[n.state]}`).join(" · ")}</Text>
        <Button
          size="xs"
          variant="default"
          style={{ alignSelf: "start" }}
          onClick={() => save(new Blob([receipt.signed], { type: "text/plain" }), `receipt-${id}.txt`)}
        >
          {i18n.t("Signed receipt")}
        </Button>
      </Stack>
    </Card>
  );
}
