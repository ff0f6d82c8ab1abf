import { i18n } from "@lingui/core";

export const kindLabels = (): Record<string, string> => ({
  personal: i18n.t("Personal: only what its owner shares"),
  shared: i18n.t("Shared: all email"),
  support: i18n.t("Support: all email, and opens cases"),
});

export const visibilityLabels = (): Record<string, string> => ({
  private: i18n.t("Private: only replies to email sent from Tradepost"),
  full: i18n.t("Colleagues see the whole email"),
  subject: i18n.t("Colleagues see the subject and participants"),
  participants: i18n.t("Colleagues see only the participants"),
});

export const toOptions = (labels: Record<string, string>) =>
  Object.entries(labels).map(([value, label]) => ({ value, label }));
