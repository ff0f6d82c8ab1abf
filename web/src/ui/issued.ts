import type { Entity, Item } from "../api/types";

// The fields that the server refuses to change in an issued document. See crm/invariant/issued.go.
const contentFields = new Set(
  `number account contact order invoice credit_note invoice_date credit_date due_date billing_address shipping_address
  payment_terms purchase_order description reason currency price_book discount freight freight_tax_rate tax_included
  subtotal discount_amount tax_amount total snapshot
  line_number product quantity unit_price tax_code tax_rate amount order_line invoice_line`.split(/\s+/),
);
const balanceFields = new Set(["credited", "opening_credited", "balance", "payment_status"]);

// billingDocumentOf returns "invoice" for an invoice or invoice line, "credit_note" for a credit note or
// credit note line, and "" for any other entity.
export const billingDocumentOf = (entity: string): string => /^(invoice|credit_note)(_line)?$/.exec(entity)?.[1] ?? "";

// isLocked reports whether a record is an issued or void invoice or credit note.
export const isLocked = (entity: string, item?: Item): boolean =>
  entity === billingDocumentOf(entity) && (item?.status === "issued" || item?.status === "void");

// isLockedField reports whether a field of a locked document, or of one of its lines, can no longer change.
export const isLockedField = (field: string, document: Item): boolean =>
  contentFields.has(field) ||
  (balanceFields.has(field) && !document.imported) ||
  (field === "status" && document.status === "void");

// isLockedValue reports whether a field of a record belongs to a locked document. It loads the record, and the
// document of a line, because the row of a list has only the visible columns.
export async function isLockedValue(
  load: (entity: string, id: string) => Promise<Item>,
  entity: string,
  id: string,
  field: string,
): Promise<boolean> {
  const name = billingDocumentOf(entity);
  if (!name) return false;
  const item = await load(entity, id);
  const document = name === entity ? item : await load(name, (item[name] as { id: string }).id);
  return isLocked(name, document) && isLockedField(field, document);
}

// withLockedFields returns the entity with the fields that a locked document protects marked read-only.
export const withLockedFields = (entity: Entity, document: Item): Entity => ({
  ...entity,
  fields: entity.fields.map((f) => (isLockedField(f.name, document) ? { ...f, read_only: true } : f)),
});
