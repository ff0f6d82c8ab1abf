import { i18n } from "@lingui/core";
import type { Entity } from "../../api/types";

// hasOwnForm reports whether records of an entity are entered on a page of their own.
export const hasOwnForm = (entity: string) => ["quote", "order", "message_template"].includes(entity);

// newLabel names the creation of a record. "New" depends on the noun's gender in some languages, so only the common
// entities get a phrase of their own, and only while they keep their label.
export function newLabel(entity: Entity): string {
  const phrase = {
    account: i18n.t("New account"),
    contact: i18n.t("New contact"),
    lead: i18n.t("New lead"),
    opportunity: i18n.t("New opportunity"),
    case: i18n.t("New case"),
    payment: i18n.t("New payment"),
    shipment: i18n.t("New shipment"),
    product: i18n.t("New product"),
    quote: i18n.t("New quote"),
    order: i18n.t("New order"),
  }[entity.name];
  return phrase?.toLowerCase().endsWith(entity.label.toLowerCase())
    ? phrase
    : i18n.t("New: {what}", { what: entity.label });
}
