import { i18n } from "@lingui/core";

export function AuditNotSent() {
  return i18n.t("The audit log is not reaching head office. You can keep working, but tell an administrator.");
}
