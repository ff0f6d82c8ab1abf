import { i18n } from "@lingui/core";

// errorText returns the text of an API error in the user's language. detail is the server's English message. It is
// kept only if the code alone does not tell the user what to do.
export function errorText(code: string, detail: string): string {
  if (!i18n.locale || i18n.locale === "en") return detail;
  const withDetail = (summary: string) => `${summary} ${i18n.t("Details in English: {detail}", { detail })}`;
  switch (code) {
    case "rule":
    case "plugin_rejected":
      return `${i18n.t("A business rule does not allow this.")} ${detail}`; // in the company's own words
    case "forbidden":
    case "no_role":
      return i18n.t("You do not have permission to do this. Ask an administrator.");
    case "read_only_field":
    case "retired":
      return i18n.t("This field cannot be edited. Reload the page.");
    case "territory":
      return i18n.t("This record is outside the territories of your site. Ask an administrator.");
    case "unauthorized":
      return i18n.t("Authentication failed. Check your credentials and sign in again.");
    case "not_found":
    case "deleted":
    case "erased":
      return i18n.t("This item does not exist or was deleted.");
    case "already_exists":
      return i18n.t("This item already exists.");
    case "required":
      return i18n.t("A required value is missing.");
    case "duplicate_key":
      return i18n.t("Another record has this value. Enter a different one.");
    case "possible_duplicate":
      return i18n.t("This customer may already exist. Check the existing records.");
    case "transition":
      return i18n.t("The current status does not allow this step. Check the status of the record.");
    case "document_issued":
      return i18n.t("An issued document cannot be changed. Void or credit it, and issue a new one.");
    case "approval_pending":
      return i18n.t("Wait for head office to approve the order, or reduce the order.");
    case "conflict":
    case "guard_failed":
      return i18n.t("The record has changed in the meantime. Reload it and try again.");
    case "file_type":
      return i18n.t("Save the file as CSV or XLSX and try again.");
    case "file_unavailable":
      return i18n.t("The file has not reached this site yet. Try again later.");
    case "insufficient_data":
    case "not_converged":
      return i18n.t("Add more records, or widen the filter or the period.");
    case "lease_expired":
    case "lease_locked":
      return i18n.t("This branch has been offline for too long. Contact an administrator.");
    case "extension_code_used":
      return i18n.t("The code was already used or adds no time. Ask head office for a new one.");
    case "do_not_call":
      return i18n.t("This person has asked not to be called.");
    case "timeout":
      return i18n.t("The request did not finish. Check what was saved before you repeat it.");
    case "rate_limited":
    case "concurrency_limit":
    case "no_leader":
    case "stale":
    case "not_serving":
    case "unreachable":
      return i18n.t("The service is temporarily unavailable. Try again in a moment.");
    case "invalid":
      return withDetail(i18n.t("A value is invalid or missing."));
    case "invariant":
      return withDetail(i18n.t("The amounts or quantities do not agree with related documents."));
    case "too_large":
    case "job_quota_exceeded":
    case "file_quota_exceeded":
      return withDetail(i18n.t("The size limit was exceeded."));
    case "extension_code_invalid":
      return withDetail(i18n.t("The code is mistyped or was not issued for this branch."));
    case "unavailable":
      return withDetail(i18n.t("The service is temporarily unavailable. Try again in a moment."));
    default:
      return withDetail(i18n.t("Something went wrong."));
  }
}
