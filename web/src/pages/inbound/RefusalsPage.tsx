import { i18n } from "@lingui/core";
import { Stack, Table, Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { api } from "../../api/client";
import { polled } from "../../api/queue";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { RelativeDate } from "../../ui/FieldValue";
import { numberLocale } from "../../ui/format";
import { EmptyState, PageHeader, RowsSkeleton } from "../../ui/Panel";

// RefusalsPage lists the input that this node's channels have refused.
export function RefusalsPage() {
  const { data, error, isPending } = useQuery({
    ...polled("refusals"),
    queryFn: ({ signal }) => api.get("/channel-refusals", { signal }),
  });
  const scope = i18n.t("This list covers this node since it started. Earlier refusals are in the audit log.");
  const channels: Record<string, string> = {
    email: i18n.t("Email"),
    phone: i18n.t("Phone lines"),
    form: i18n.t("Web forms"),
  };
  return (
    <Stack maw={960}>
      <PageHeader title={i18n.t("Refused input")} />
      <ErrorAlert error={error} />
      {isPending && <RowsSkeleton />}
      {data?.items.length === 0 && <EmptyState icon="shield" title={i18n.t("Nothing was refused")} hint={scope} />}
      {Boolean(data?.items.length) && (
        <Table>
          <Table.Caption>{scope}</Table.Caption>
          <Table.Thead>
            <Table.Tr>
              <Table.Th>{i18n.t("Source")}</Table.Th>
              <Table.Th>{i18n.t("Reason")}</Table.Th>
              <Table.Th ta="right">{i18n.t("Count")}</Table.Th>
            </Table.Tr>
          </Table.Thead>
          <Table.Tbody style={{ overflowWrap: "anywhere" }}>
            {data?.items.map((r) => (
              <Table.Tr key={`${r.channel} ${r.source} ${r.code}`}>
                <Table.Td miw={110}>
                  {r.source}
                  <Text size="xs" c="dimmed">
                    {channels[r.channel] ?? r.channel}
                  </Text>
                </Table.Td>
                <Table.Td>
                  {r.message}
                  <Text size="xs" c="dimmed">
                    {r.code} · <RelativeDate value={r.last} />
                  </Text>
                </Table.Td>
                <Table.Td ta="right">{r.count.toLocaleString(numberLocale())}</Table.Td>
              </Table.Tr>
            ))}
          </Table.Tbody>
        </Table>
      )}
    </Stack>
  );
}
