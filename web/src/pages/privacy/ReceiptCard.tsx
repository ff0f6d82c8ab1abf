import { i18n } from "@lingui/core";
import { Badge, Button, Card, Group, Stack, Text } from "@mantine/core";
import { saveBlob } from "../../api/download";
import { useReceipt } from "../../api/privacy";
import { formatDate } from "../../ui/format";
import { RecordLink, reasonText, Section } from "./Preview";

// ReceiptCard shows which nodes have completed an erasure, and what remains.
export function ReceiptCard({ id }: { id: string }) {
  const { data: receipt, error } = useReceipt(id);
  if (!receipt) return error ? <Text>{error.message}</Text> : null;
  const requested = formatDate(receipt.requested_at);
  const labels = { erased: i18n.t("erased"), pending: i18n.t("pending"), removed: i18n.t("node removed") };
  const done = receipt.complete ? i18n.t("Erased on all nodes") : i18n.t("Erased except for the listed records");
  return (
    <Card withBorder component="article" aria-label={`${requested} ${receipt.reason ?? ""}`}>
      <Stack gap="xs">
        <Group justify="space-between">
          <Text fw={600}>
            {requested} · {receipt.reason}
          </Text>
          <Badge color={receipt.pending > 0 ? "orange.9" : receipt.complete ? "green.9" : "gray.7"} tt="none">
            {receipt.pending > 0
              ? i18n.t("{n, plural, one {# node} other {# nodes}} pending", { n: receipt.pending })
              : done}
          </Badge>
        </Group>
        <Text size="sm">{receipt.nodes.map((n) => `${n.site} ${n.node}: ${labels[n.state]}`).join(" · ")}</Text>
        <Section title={i18n.t("Not erased")} items={receipt.held} shown={3}>
          {(held) => {
            const [entity = "", id = ""] = held.record.split(":");
            return (
              <Text size="sm" key={held.record}>
                <RecordLink record={{ entity, id }} /> · {reasonText(held.code)}{" "}
                {held.until && i18n.t("until {day}", { day: formatDate(held.until) })}
              </Text>
            );
          }}
        </Section>
        {!!receipt.unlisted && <Text size="sm">{i18n.t("and {n} more", { n: receipt.unlisted })}</Text>}
        {!!receipt.unsearched_files && (
          <Text size="sm">
            {i18n.t("Files of other records that could not be searched, such as images and PDFs: {n}", {
              n: receipt.unsearched_files,
            })}
          </Text>
        )}
        <Text size="sm">
          {i18n.t(
            "Earlier backups keep the data and its encryption keys until they expire. A restore erases it again.",
          )}
        </Text>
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
