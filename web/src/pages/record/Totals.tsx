import { i18n } from "@lingui/core";
import { Alert, Text } from "@mantine/core";
import type { Entity, Item } from "../../api/types";
import { Value } from "../../ui/Value";
import css from "./lines.module.css";
import type { Typing } from "./useLines";

const parts = ["subtotal", "discount_amount", "freight", "tax_amount", "total"];

const isZero = (value: unknown) => Number((value as { amount?: string } | undefined)?.amount ?? value ?? 0) === 0;

// Totals says what a document comes to. A part that is nothing is left out, but for the total.
export function Totals({ document, item }: { document: Entity; item?: Item }) {
  const fields = parts.map((name) => document.fields.find((f) => f.name === name)).filter((f) => f !== undefined);
  const shown = fields.filter((f) => f.name === "total" || (item && !isZero(item[f.name])));
  if (!item || shown.length === 0) return null;
  return (
    <dl className={css.totals} aria-live="polite" aria-label={i18n.t("What it comes to")}>
      {shown.flatMap((f) => [
        <dt key={f.name}>{f.label}</dt>,
        <dd key={`${f.name}=`}>
          {f.name === "discount_amount" && "− "}
          <Value field={f} value={item[f.name]} />
        </dd>,
      ])}
    </dl>
  );
}

// Objections are what stands in the way of the lines, from the least to the last word.
export function Objections({ typing }: { typing: Typing }) {
  const said = typing.faults[""]?.[""] ?? typing.refusal;
  return (
    <>
      {typing.approval !== undefined && (
        <Alert color="orange" mt="sm" role="status" title={i18n.t("Head office has to approve this order")}>
          <Text size="sm">{typing.approval}</Text>
        </Alert>
      )}
      {said && (
        <Alert color="red" mt="sm" role="alert">
          {said}
        </Alert>
      )}
    </>
  );
}
