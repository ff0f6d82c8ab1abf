import { i18n } from "@lingui/core";
import { Alert, Stack } from "@mantine/core";
import { useReviewItems } from "../../api/reviews";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { holdsWork } from "../reviews/labels";
import { ReviewCard } from "../reviews/ReviewCard";

// MissingRecord explains why a record cannot be opened. If the edit that created it is on hold, it shows that item.
export function MissingRecord({ entity, id, error }: { entity: string; id: string; error: Error }) {
  const reviews = useReviewItems({ entity, record: id });
  const held = reviews.data?.items.filter(holdsWork) ?? [];
  if (reviews.isPending) return null;
  if (held.length === 0) return <ErrorAlert error={error} title={i18n.t("Could not load this record")} />;
  return (
    <Stack gap="md">
      <Alert color="yellow">
        {i18n.t("This record is waiting for review. It will be available once the work is accepted.")}
      </Alert>
      {held.map((item) => (
        <ReviewCard key={item.id} item={item} />
      ))}
    </Stack>
  );
}
