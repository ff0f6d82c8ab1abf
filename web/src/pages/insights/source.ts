import { i18n } from "@lingui/core";

// sourceOf returns the entity and the texts of the documents that an analysis of sales has used.
export const sourceOf = ({ source }: { source?: string }) =>
  source === "invoices"
    ? {
        entity: "invoice",
        plural: i18n.t("Invoices"),
        note: i18n.t("Based on issued invoices. Revenue is net of credit notes."),
        recency: i18n.t("Days since last invoice"),
        frequency: i18n.t("Invoices per customer"),
        totals: i18n.t("Sum of invoice totals without tax"),
        having: i18n.t("Invoices with"),
      }
    : {
        entity: "order",
        plural: i18n.t("Orders"),
        note: i18n.t("Based on placed orders."),
        recency: i18n.t("Days since last order"),
        frequency: i18n.t("Orders per customer"),
        totals: i18n.t("Sum of order totals without tax"),
        having: i18n.t("Orders with"),
      };

export const sourceOptions = () => ({
  "": i18n.t("Automatic"),
  orders: i18n.t("Orders"),
  invoices: i18n.t("Invoices"),
});
