import { i18n } from "@lingui/core";
import { Alert, Text } from "@mantine/core";
import type { Entity, Item } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { Value } from "../../ui/Value";
import css from "./lines.module.css";
import type { LinesState } from "./useLines";

const totalFields = ["subtotal", "discount_amount", "freight", "tax_amount", "total"];

const isZero = (value: unknown) => Number((value as { amount?: string } | undefined)?.amount ?? value ?? 0) === 0;

// Totals shows a document's totals. Zero amounts are omitted, except for the grand total.
export function Totals({ document, item }: { document: Entity; item?: Item }) {
  const fields = totalFields.map((name) => document.fields.find((f) => f.name === name)).filter((f) => f !== undefined);
  const visibleFields = fields.filter((f) => f.name === "total" || (item && !isZero(item[f.name])));
  if (!item || visibleFields.length === 0) return null;
  return (
    <dl className={css.totals} aria-live="polite" aria-label={i18n.t("Totals")}>
      {visibleFields.flatMap((f) => [
        <dt key={f.name}>{f.name === "tax_amount" && item.tax_included ? i18n.t("Included tax") : f.label}</dt>,
        <dd key={`${f.name}=`}>
          {f.name === "discount_amount" && "− "}
          <Value field={f} value={item[f.name]} />
        </dd>,
      ])}
    </dl>
  );
}

// LineAlerts shows the approval warning and any error for the edited lines.
export function LineAlerts({ editor }: { editor: LinesState }) {
  const error = editor.errors[""]?.[""] ?? editor.previewError;
  return (
    <>
      {editor.approval !== undefined && (
        <Alert color="orange" mt="sm" role="status" title={i18n.t("This order requires approval by head office")}>
          <Text size="sm" style={{ whiteSpace: "pre-line" }}>
            {editor.approval}
          </Text>
        </Alert>
      )}
      <ErrorAlert error={error} mt="sm" />
    </>
  );
}
