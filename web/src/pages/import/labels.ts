import { i18n } from "@lingui/core";

const sourceNames: Record<string, string> = {
  salesforce: "Salesforce",
  hubspot: "HubSpot",
  pipedrive: "Pipedrive",
  dynamics: "Dynamics 365",
  tradepost: "Tradepost",
};

// sourceName returns the product name of the system that exported a file.
export const sourceName = (system = "") => sourceNames[system] ?? system;

export const rowsText = (rows: number) => i18n.t("{rows, plural, one {# row} other {# rows}}", { rows });

export const dateOrderLabels = () => ({
  dmy: i18n.t("Day, month, year: 31/12/2026"),
  mdy: i18n.t("Month, day, year: 12/31/2026"),
  ymd: i18n.t("Year, month, day: 2026-12-31"),
});

export const decimalLabels = () => ({ point: i18n.t("Period: 1,265.50"), comma: i18n.t("Comma: 1.265,50") });

export const stageResultLabels = (): Record<string, string> => ({
  open: i18n.t("Still open"),
  won: i18n.t("Won"),
  lost: i18n.t("Lost"),
});
