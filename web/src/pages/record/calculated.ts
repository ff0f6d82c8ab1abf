import { i18n } from "@lingui/core";
import type { Fields } from "../../api/records";
import type { Item, Money } from "../../api/types";
import type { FieldErrors } from "../../ui/form/errors";

// These fields accept a value only while there are no lines, payments or documents to calculate them from. See crm/derive.
const calculable = new Set(
  `amount subtotal discount_amount tax_amount total paid credited balance payment_status
  shipped invoiced shipment_status invoice_status`.split(/\s+/),
);

function comparable(value: unknown) {
  const plain = (value as Money | null)?.amount ?? value ?? undefined;
  return Number.isNaN(Number(plain)) ? plain : Number(plain);
}

// calculatedErrors returns an error for each entered API value that the server replaced with the calculated one.
export function calculatedErrors(entered: Fields, before: Item, after?: Item | null): FieldErrors {
  const replaced = Object.keys(entered).filter((name) => {
    const saved = comparable(after?.[name]);
    return after && calculable.has(name) && saved === comparable(before[name]) && saved !== comparable(entered[name]);
  });
  const message = i18n.t(
    "This value is calculated, so it was not changed. Change the lines, payments or related documents instead.",
  );
  return Object.fromEntries(replaced.map((name) => [name, message]));
}
