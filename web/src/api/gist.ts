import { i18n } from "@lingui/core";

// gistOf says in the language of the app what an error code means for who reads it. The node's own sentence,
// which has the particulars, is English.
export function gistOf(code: string): string {
  switch (code) {
    case "forbidden":
    case "read_only_field":
      return i18n.t("You may not do this.");
    case "not_found":
    case "deleted":
    case "erased":
      return i18n.t("This is not there, or not any more.");
    case "already_exists":
    case "duplicate_key":
      return i18n.t("This is there already.");
    case "rule":
    case "transition":
    case "guard_failed":
      return i18n.t("A rule of the business forbids this.");
    case "invalid":
    case "required":
      return i18n.t("A value is wrong or missing.");
    case "too_large":
      return i18n.t("This is too large.");
    case "lease_over":
    case "lease_locked":
      return i18n.t("This branch has been cut off for too long. Call an administrator.");
    case "no_leader":
    case "stale":
    case "too_much_load":
    case "unavailable":
    case "unreachable":
      return i18n.t("This cannot be done right now. Try again in a moment.");
    default:
      return i18n.t("The node reports a problem.");
  }
}
