import { i18n } from "@lingui/core";
import type { Bucket, ReportColumn } from "../../api/reports";
import { dateFormat } from "../format";

// nextBucket returns the first day of the bucket (a day, week, month, quarter or year) after the one that
// starts on day. Days are formatted as 2026-12-31.
export function nextBucket(bucket: Bucket, day: string): string {
  const date = new Date(`${day}T00:00:00Z`);
  const months = { day: 0, week: 0, month: 1, quarter: 3, year: 12, fiscal_quarter: 3, fiscal_year: 12 }[bucket];
  if (months) date.setUTCMonth(date.getUTCMonth() + months);
  else date.setUTCDate(date.getUTCDate() + (bucket === "week" ? 7 : 1));
  return date.toISOString().slice(0, 10);
}

// bucketLabel returns the label of the bucket that starts on the given day. fiscalYearStart is a month,
// from 1 to 12.
export function bucketLabel(bucket: Bucket, day: string, fiscalYearStart = 1): string {
  const date = new Date(`${day}T00:00:00Z`);
  const formatDate = (format: Intl.DateTimeFormatOptions) => dateFormat({ timeZone: "UTC", ...format }).format(date);
  switch (bucket) {
    case "fiscal_year":
      return i18n.t("FY{year}", { year: fiscalPeriodOf(date, fiscalYearStart).year });
    case "fiscal_quarter": {
      const { year, quarter } = fiscalPeriodOf(date, fiscalYearStart);
      return i18n.t("FY{year} Q{quarter}", { year, quarter });
    }
    case "year":
      return day.slice(0, 4);
    case "quarter":
      return i18n.t("Q{quarter} {year}", { quarter: Math.floor(date.getUTCMonth() / 3) + 1, year: day.slice(0, 4) });
    case "month":
      return formatDate({ month: "short", year: "numeric" });
    case "week":
      return i18n.t("Week of {day}", { day: formatDate({ day: "numeric", month: "short", year: "numeric" }) });
    case "day":
      return formatDate({});
  }
}

// cycleLabel returns the label of an hour (from 0), a weekday (from 1 for Monday) or a month (from 1).
export function cycleLabel(cycle: ReportColumn["cycle"], n: number): string {
  if (cycle === "hour") return dateFormat({ timeZone: "UTC", timeStyle: "short" }).format(Date.UTC(2024, 0, 1, n));
  if (cycle === "weekday") return dateFormat({ timeZone: "UTC", weekday: "long" }).format(Date.UTC(2024, 0, n)); // 2024 began on a Monday
  return dateFormat({ timeZone: "UTC", month: "long" }).format(Date.UTC(2024, n - 1));
}

// fiscalPeriodOf returns the fiscal year and quarter of a date. A year that spans two calendar years is named
// after both, as in "2026/27".
function fiscalPeriodOf(date: Date, firstMonth: number) {
  const months = date.getUTCFullYear() * 12 + date.getUTCMonth() - (firstMonth - 1);
  const year = Math.floor(months / 12);
  return {
    year: firstMonth === 1 ? String(year) : `${year}/${String(year + 1).slice(-2)}`,
    quarter: Math.floor((months % 12) / 3) + 1,
  };
}

const maxBuckets = 400; // limit on the buckets that fillBuckets generates

// fillBuckets takes the sorted start days of buckets and adds the missing ones, so that a line chart has
// no gaps. It returns days unchanged if the result would exceed maxBuckets.
export function fillBuckets(bucket: Bucket, days: string[]): string[] {
  const [first, last] = [days[0], days.at(-1)];
  if (!first || !last) return days;
  const out = [first];
  while ((out.at(-1) as string) < last && out.length < maxBuckets) out.push(nextBucket(bucket, out.at(-1) as string));
  return out.at(-1) === last ? out : days;
}
