import { i18n } from "@lingui/core";

// formatShortDate formats a date (YYYY-MM-DD), or the date and time of a timestamp. It omits the year if
// it is the current one.
export function formatShortDate(text: string, now = new Date()): string {
  const dateOnly = text.length === 10;
  const at = new Date(dateOnly ? `${text}T00:00:00` : text);
  return at.toLocaleString(i18n.locale, {
    day: "numeric",
    month: "short",
    year: at.getFullYear() === now.getFullYear() ? undefined : "numeric",
    ...(dateOnly ? {} : { hour: "numeric", minute: "2-digit" }),
  });
}
