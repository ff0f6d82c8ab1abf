import { i18n } from "@lingui/core";

// errorSummary returns a localized summary of an error code. The server's detailed message is always in
// English.
export function errorSummary(code: string): string {
  switch (code) {
    case "forbidden":
    case "read_only_field":
      return i18n.t("You do not have permission to do this.");
    case "not_found":
    case "deleted":
    case "erased":
      return i18n.t("This item does not exist or was deleted.");
    case "already_exists":
    case "duplicate_key":
      return i18n.t("This item already exists.");
    case "rule":
    case "plugin_rejected":
    case "transition":
    case "guard_failed":
      return i18n.t("A business rule does not allow this.");
    case "invalid":
    case "required":
      return i18n.t("A value is invalid or missing.");
    case "too_large":
    case "job_quota_exceeded":
    case "file_quota_exceeded":
      return i18n.t("The size limit was exceeded.");
    case "lease_expired":
    case "lease_locked":
      return i18n.t("This branch has been offline for too long. Contact an administrator.");
    case "extension_code_invalid":
      return i18n.t("The code is mistyped or was not issued for this branch.");
    case "extension_code_used":
      return i18n.t("The code was already used or adds no time. Ask head office for a new one.");
    case "do_not_call":
      return i18n.t("This person has asked not to be called.");
    case "no_leader":
    case "stale":
    case "rate_limited":
    case "concurrency_limit":
    case "unavailable":
    case "unreachable":
      return i18n.t("The service is temporarily unavailable. Try again in a moment.");
    default:
      return i18n.t("Something went wrong.");
  }
}
