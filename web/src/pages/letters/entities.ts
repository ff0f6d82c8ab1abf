// hasPdf reports whether the records of an entity are sales documents.
export const hasPdf = (entity: string) => ["quote", "order", "invoice", "credit_note"].includes(entity);

// hasRecipient reports whether letters and faxes are offered for the records of an entity.
export const hasRecipient = (entity: string) =>
  hasPdf(entity) || ["account", "contact", "lead", "opportunity", "case"].includes(entity);
