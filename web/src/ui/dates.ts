import { i18n } from "@lingui/core";
import { dateFormat, relativeFormat } from "./format";

// isoDate returns the local date that is some days after now, as YYYY-MM-DD.
export function isoDate(now: Date, days = 0): string {
  return new Date(Date.UTC(now.getFullYear(), now.getMonth(), now.getDate() + days)).toISOString().slice(0, 10);
}

export const isDateOnly = (text: string) => text.length === 10;

const parse = (text: string) => new Date(isDateOnly(text) ? `${text}T00:00:00` : text);

// formatRelativeDate formats a date (YYYY-MM-DD) or a timestamp for scanning: "Tomorrow" or "3 days ago" within a
// week of now, and otherwise the date, without the current year. A timestamp within a day of today keeps its time.
export function formatRelativeDate(text: string, now = new Date()): string {
  const at = parse(text);
  const days = (Date.parse(isoDate(at)) - Date.parse(isoDate(now))) / 86_400_000;
  if (Math.abs(days) >= 7) {
    const year = at.getFullYear() === now.getFullYear() ? undefined : "numeric";
    return dateFormat({ day: "numeric", month: "short", year }).format(at);
  }
  const day = relativeFormat()
    .format(days, "day")
    .replace(/^./, (c) => c.toLocaleUpperCase(i18n.locale));
  return isDateOnly(text) || Math.abs(days) > 1 ? day : `${day}, ${dateFormat({ timeStyle: "short" }).format(at)}`;
}

export const formatFullDate = (text: string): string =>
  dateFormat({ dateStyle: "full", timeStyle: isDateOnly(text) ? undefined : "short" }).format(parse(text));
