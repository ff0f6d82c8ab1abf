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

export const problemTexts = () => ({
  credentials: i18n.t(
    "The mail server no longer accepts the sign-in. Queued email waits until the mailbox is reconnected.",
  ),
  registration: i18n.t(
    "The provider refuses the company's registration. An administrator must enter a new client secret.",
  ),
  owner: i18n.t(
    "Email waits on the mail server, because no active user may store it. An administrator must reassign the owner’s work or change the role.",
  ),
  outage: i18n.t("The mailbox has not worked for more than 30 minutes. Tradepost keeps trying."),
});
