import { i18n } from "@lingui/core";
import { Anchor, Group, Modal, Pagination, Skeleton, Stack, Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { fetchPage } from "../../api/client";
import { useSchema } from "../../api/hooks";
import { type ReportParams, useReportResult } from "../../api/reports";
import { ErrorAlert } from "../ErrorAlert";
import { numberLocale } from "../format";
import { colon, pluralOf } from "../labels";
import { RecordLink } from "../RecordLink";
import { titleOf } from "../title";

const pageSize = 15;

// RecordsDialog lists the records that a lookup finds; see DrillDown.
export function RecordsDialog({ lookup, onClose }: { lookup: ReportParams; onClose: () => void }) {
  const entity = useSchema().data?.entities.find((e) => e.name === lookup.entity);
  const [page, setPage] = useState(1);
  const result = useReportResult(lookup);
  const { rows = [], columns = [], totals = [] } = result.data?.data ?? {};
  const omitted = Number(totals[columns.findIndex((c) => c.name === "n")]) - rows.length;
  const filter = `id in ${JSON.stringify(rows.slice((page - 1) * pageSize, page * pageSize).map((row) => row[0]))}`;
  const records = useQuery({
    queryKey: ["list", lookup.entity, "lookup", filter],
    queryFn: ({ signal }) => fetchPage(lookup.entity, { filter, expand: "*" }, signal),
    enabled: rows.length > 0,
  });
  if (!entity) return null;
  return (
    <Modal opened onClose={onClose} title={pluralOf(entity)} size="lg">
      <Stack gap={6}>
        <ErrorAlert error={result.error ?? records.error} />
        {(result.isLoading || records.isLoading) && <Skeleton height={200} />}
        {records.data?.items.map((item) => (
          <Anchor key={item.id} size="sm" component={RecordLink} entity={entity.name} id={item.id}>
            {titleOf(entity, item) || item.id}
          </Anchor>
        ))}
        {result.data && (
          <Group justify="space-between" mt="xs">
            <Text size="sm" c="dimmed">
              {i18n.t("Count") + colon()}
              {(rows.length + omitted).toLocaleString(numberLocale())}
              {omitted > 0 &&
                `. ${i18n.t("Rows not shown but included in the total")}${colon()}${omitted.toLocaleString(numberLocale())}`}
            </Text>
            <Pagination
              size="sm"
              withControls={false}
              hideWithOnePage
              total={Math.ceil(rows.length / pageSize)}
              value={page}
              onChange={setPage}
            />
          </Group>
        )}
      </Stack>
    </Modal>
  );
}
