import { Paper } from "@mantine/core";
import { useHeldRecords } from "../../api/reviewDecisions";
import type { ReviewItem } from "../../api/reviews";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { HeldRecords } from "./HeldRecords";

// HeldDocuments lists the invoices, payments and other records with an amount that an item's edits would save.
export function HeldDocuments({ item }: { item: ReviewItem }) {
  const { data, error } = useHeldRecords(item.id, (item.ops?.length ?? 0) > 1);
  const records = data?.unsaved?.filter((held) => held.documents) ?? [];
  if (records.length === 0) return <ErrorAlert error={error} />;
  return (
    <Paper withBorder p="xs">
      {records.map((held) => (
        <HeldRecords key={held.entity} held={held} />
      ))}
    </Paper>
  );
}
