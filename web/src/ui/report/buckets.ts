import { i18n } from "@lingui/core";
import type { Bucket } from "../../api/reports";
import { times } from "../format";

// after returns the first day of the next bucket; days are as 2026-12-31.
export function after(bucket: Bucket, day: string): string {
  const date = new Date(`${day}T00:00:00Z`);
  const months = { day: 0, week: 0, month: 1, quarter: 3, year: 12 }[bucket];
  if (months) date.setUTCMonth(date.getUTCMonth() + months);
  else date.setUTCDate(date.getUTCDate() + (bucket === "week" ? 7 : 1));
  return date.toISOString().slice(0, 10);
}

// called is what people call the bucket that begins on a day.
export function called(bucket: Bucket, day: string): string {
  const date = new Date(`${day}T00:00:00Z`);
  const as = (format: Intl.DateTimeFormatOptions) => times({ timeZone: "UTC", ...format }).format(date);
  switch (bucket) {
    case "year":
      return day.slice(0, 4);
    case "quarter":
      return i18n.t("Q{quarter} {year}", { quarter: Math.floor(date.getUTCMonth() / 3) + 1, year: day.slice(0, 4) });
    case "month":
      return as({ month: "short", year: "numeric" });
    case "week":
      return i18n.t("Week of {day}", { day: as({ day: "numeric", month: "short", year: "numeric" }) });
    case "day":
      return as({});
  }
}

const most = 400; // buckets that are filled in

// between lists all buckets from the first day to the last one, so that a line has no gaps.
export function between(bucket: Bucket, days: string[]): string[] {
  const [first, last] = [days[0], days.at(-1)];
  if (!first || !last) return days;
  const out = [first];
  while ((out.at(-1) as string) < last && out.length < most) out.push(after(bucket, out.at(-1) as string));
  return out.at(-1) === last ? out : days;
}
