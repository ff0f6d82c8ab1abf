import { i18n } from "@lingui/core";
import { Alert, Button, Group, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { queryClient } from "../../api/hooks";
import { type RecordReview, resolveReview, useUserName } from "../../api/records";
import type { Field } from "../../api/types";
import { formatDateTime } from "../../ui/format";
import { AnchorLink } from "../../ui/links";
import { useValueText } from "../../ui/useValueText";
import css from "./record.module.css";

// FieldReviewAlert shows a value that lost a conflict or is held for review. The user can apply that value
// or keep the current one.
export function FieldReviewAlert({ review, field }: { review: RecordReview; field: Field }) {
  const userName = useUserName();
  const resolve = useMutation({
    mutationFn: (action: string) => resolveReview(review.id, action),
    onSuccess: () => queryClient.invalidateQueries({ queryKey: ["list", "review"] }),
  });
  const messageValues = {
    value: useValueText(field, review.lost?.value) || i18n.t("empty"),
    who: userName(review.lost?.actor ?? review.actor),
    when: formatDateTime(review.lost?.at ?? review.created_at),
  };
  return (
    <Alert
      id={`note-${review.id}`}
      color="orange"
      classNames={{ label: css.title }}
      p="xs"
      mt={4}
      title={review.kind === "parked" ? i18n.t("Pending review") : i18n.t("Conflict")}
    >
      <Text size="sm">
        {review.kind === "parked"
          ? i18n.t("{who} proposed “{value}” ({when}).", messageValues)
          : i18n.t("{who} entered “{value}” ({when}), but a conflicting edit overwrote it.", messageValues)}
      </Text>
      <Group gap="xs" mt={4}>
        {review.actions?.includes("use_other") && (
          <Button size="compact-sm" loading={resolve.isPending} onClick={() => resolve.mutate("use_other")}>
            {i18n.t("Use “{value}”", messageValues)}
          </Button>
        )}
        {review.actions?.includes("keep_current") && (
          <Button
            size="compact-sm"
            variant="default"
            disabled={resolve.isPending}
            onClick={() => resolve.mutate("keep_current")}
          >
            {i18n.t("Keep current value")}
          </Button>
        )}
        {(review.other_count ?? 0) > 1 && (
          <AnchorLink to="/reviews" search={{ record: review.record }} size="sm" underline="always">
            {i18n.t("Show more")}
          </AnchorLink>
        )}
      </Group>
      {resolve.error && (
        <Text size="sm" c="red" role="alert">
          {resolve.error.message}
        </Text>
      )}
    </Alert>
  );
}
