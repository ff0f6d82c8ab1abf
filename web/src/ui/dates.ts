import { i18n } from "@lingui/core";
import { dateFormat, formatDate, isDateOnly, parseDate, relativeFormat } from "./format";

// isoDate returns the local date that is some days after now, as YYYY-MM-DD.
export function isoDate(now: Date, days = 0): string {
  return new Date(Date.UTC(now.getFullYear(), now.getMonth(), now.getDate() + days)).toISOString().slice(0, 10);
}

// formatRelativeDate formats a date (YYYY-MM-DD) or a timestamp for scanning: "Tomorrow" or "3 days ago" within a
// week of now, and otherwise the date. A timestamp within a day of today keeps its time.
export function formatRelativeDate(text: string, now = new Date()): string {
  const at = parseDate(text);
  const days = (Date.parse(isoDate(at)) - Date.parse(isoDate(now))) / 86_400_000;
  if (Math.abs(days) >= 7) return formatDate(at);
  const day = relativeFormat()
    .format(days, "day")
    .replace(/^./, (c) => c.toLocaleUpperCase(i18n.locale));
  return isDateOnly(text) || Math.abs(days) > 1 ? day : `${day}, ${dateFormat({ timeStyle: "short" }).format(at)}`;
}

export const formatFullDate = (text: string): string =>
  dateFormat({ dateStyle: "full", timeStyle: isDateOnly(text) ? undefined : "short" }).format(parseDate(text));
