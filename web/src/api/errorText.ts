import { i18n } from "@lingui/core";
import { labelOfName } from "../ui/labels";
import type { Catalog, Translator } from "./errors/translate";

const catalogs = import.meta.glob<Catalog>("./errors/*.json", { import: "default" });
const translators = new Map<string, Translator>();

// loadErrorTexts loads the translations of server messages. If that fails, errorText falls back on the error's code.
export async function loadErrorTexts(language = i18n.locale): Promise<void> {
  const load = catalogs[`./errors/${language}.json`];
  if (!load || translators.has(language)) return;
  await Promise.all([load(), import("./errors/translate")]).then(
    ([catalog, { newTranslator }]) => translators.set(language, newTranslator(catalog, labelOfName)),
    console.error,
  );
}

// serverText returns a server message in the user's language, or unchanged if it has no translation.
export const serverText = (message: string): string => translators.get(i18n.locale)?.(message) ?? message;

// errorText is like serverText, but introduces a message that has no translation with a summary of its error code.
export function errorText(code: string, detail: string): string {
  const [, value] = /(".*") is taken by \w+ [\w-]{36}$/.exec(detail) ?? []; // the ID means nothing to a user
  if (value) return i18n.t("Another record already has {value}. Enter a different value.", { value });
  if (!i18n.locale || i18n.locale === "en") return detail;
  if (code === "unreachable") return summaryOf("unavailable");
  const text = serverText(detail);
  if (text !== detail) return text;
  if (code === "rule" || code === "plugin_rejected")
    return `${i18n.t("A business rule does not allow this.")} ${detail}`; // in the company's own words
  return `${summaryOf(code)} ${i18n.t("Details in English: {detail}", { detail })}`;
}

function summaryOf(code: string): string {
  switch (code) {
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
    case "timeout":
      return i18n.t("The request did not finish. Check what was saved before you repeat it.");
    case "rate_limited":
    case "concurrency_limit":
    case "no_leader":
    case "stale":
    case "not_serving":
    case "unavailable":
      return i18n.t("The service is temporarily unavailable. Try again in a moment.");
    case "invalid":
      return i18n.t("A value is invalid or missing.");
    case "invariant":
      return i18n.t("The amounts or quantities do not agree with related documents.");
    case "too_large":
    case "job_quota_exceeded":
    case "file_quota_exceeded":
      return i18n.t("The size limit was exceeded.");
    case "extension_code_invalid":
      return i18n.t("The code is mistyped or was not issued for this branch.");
    default:
      return i18n.t("Something went wrong.");
  }
}
