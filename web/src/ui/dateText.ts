import { i18n } from "@lingui/core";
import { dateFormat, dateParts, formatDate, isDateOnly } from "./format";

// isIsoDate reports whether text is an existing day as YYYY-MM-DD, or with a time, as YYYY-MM-DDTHH:MM.
export function isIsoDate(text: string, withTime: boolean): boolean {
  const full = withTime ? `${text}:00.000Z` : `${text}T00:00:00.000Z`;
  return /^[1-9]\d{3}-/.test(text) && new Date(full).toJSON() === full;
}

// toDateText formats an ISO date or local time as the user would type it. It returns other text unchanged.
export function toDateText(value: string): string {
  if (!isIsoDate(value, !isDateOnly(value))) return value;
  const [date = "", time] = value.split("T");
  if (!time) return formatDate(date);
  const hour = Number(time.slice(0, 2));
  const { hour12 } = dateFormat({ hour: "numeric" }).resolvedOptions();
  return `${formatDate(date)} ${hour12 ? `${hour % 12 || 12}${time.slice(2)} ${hour < 12 ? "AM" : "PM"}` : time}`;
}

const syntax = /^\W*(\d+)\W+(\d+)\W+(\d+)(?:[\WT]+(\d\d?)[:.h](\d\d)\s*(?:([ap])\.?m)?)?\W*$/i;

// parseDateText is the inverse of toDateText. It also accepts ISO order and any separators. It returns "" for blank
// text, and undefined for invalid text, which includes a two-digit year.
export function parseDateText(text: string, withTime: boolean): string | undefined {
  if (!text.trim()) return "";
  const [, first = "", second, third, hour, minute, half] = syntax.exec(text) ?? [];
  if (half && Number(hour) > 12) return undefined;
  const isoOrder = ["year", "month", "day"];
  const regional = dateFormat(dateParts)
    .formatToParts()
    .map((part) => part.type as string);
  const order = first.length === 4 ? isoOrder : regional.filter((type) => isoOrder.includes(type));
  const date = isoOrder.map((type) => [first, second, third][order.indexOf(type)]?.padStart(2, "0")).join("-");
  const hour24 = half ? String((Number(hour) % 12) + (half.toLowerCase() === "p" ? 12 : 0)) : hour;
  const iso = hour24 ? `${date}T${hour24.padStart(2, "0")}:${minute}` : date;
  return isIsoDate(iso, withTime) ? iso : undefined;
}

// datePattern shows the order of a date's parts, as dd/mm/yyyy in en-GB.
export function datePattern(withTime: boolean): string {
  const names: Record<string, string> = { day: i18n.t("dd"), month: "mm", year: i18n.t("yyyy") };
  const parts = dateFormat(dateParts).formatToParts();
  return parts.map((part) => names[part.type] ?? part.value).join("") + (withTime ? " hh:mm" : "");
}

export const invalidDateMessage = (withTime: boolean): string =>
  i18n.t("Enter a valid date as {pattern}.", { pattern: datePattern(withTime) });
