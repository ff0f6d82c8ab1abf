import { i18n } from "@lingui/core";
import { Alert, Group } from "@mantine/core";
import { useReviewSummary } from "../../api/reviews";
import { ButtonLink } from "../../ui/links";

export const billingEntities = ["invoice", "invoice_line", "credit_note", "credit_note_line", "payment"];

// HeldBillingAlert warns that billing figures omit held or rejected edits. It knows only of the review items that the
// user may read.
export function HeldBillingAlert() {
  const summaries = [useReviewSummary({ kind: "parked" }).data, useReviewSummary({ kind: "rejected" }).data];
  if (!summaries.some((summary) => billingEntities.some((entity) => summary?.entities[entity]))) return null;
  return (
    <Alert color="orange">
      <Group justify="space-between" gap="xs">
        {i18n.t("Some invoices, credit notes or payments await review. The figures do not include those edits yet.")}
        <ButtonLink to="/reviews" size="xs" variant="default">
          {i18n.t("Needs review")}
        </ButtonLink>
      </Group>
    </Alert>
  );
}
