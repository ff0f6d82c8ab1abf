import { i18n } from "@lingui/core";
import type { Status } from "../api/types";
import { formatSize } from "../ui/size";
import type { Sync } from "./syncStatus";

// formatTimeLeft formats an estimate. It rounds, because the estimate is not precise.
function formatTimeLeft(seconds: number): string {
  if (seconds < 60) return i18n.t("less than a minute");
  const [unit, size]: [string, number] = seconds < 5400 ? ["minute", 60] : ["hour", 3600];
  const time = Math.round(seconds / size).toLocaleString(i18n.locale, { style: "unit", unit, unitDisplay: "long" });
  return i18n.t("about {time}", { time });
}

const formatFiles = (backlog: Sync["uploads"]) =>
  backlog &&
  i18n.t("{count, plural, one {# file} other {# files}} ({size})", {
    count: backlog.files,
    size: formatSize(backlog.bytes),
  });

const formatRate = (bytesPerSecond: number) =>
  (bytesPerSecond / 125).toLocaleString(i18n.locale, {
    style: "unit",
    unit: "kilobit-per-second",
    maximumSignificantDigits: 2,
  });

// progressRows returns labels and values for the work that is left, the rate and the estimate, as far as they
// are known.
export function progressRows(sync: Sync | undefined): [string, string][] {
  if (!sync) return [];
  const records = sync.records && i18n.t("{count, plural, one {# record} other {# records}}", { count: sync.records });
  const edits = sync.edits && i18n.t("{count, plural, one {# change} other {# changes}}", { count: sync.edits });
  const rows: [string, string][] = [
    [i18n.t("Left to receive"), [records, formatFiles(sync.downloads)].filter(Boolean).join(", ")],
    [i18n.t("Left to send"), [edits, formatFiles(sync.uploads)].filter(Boolean).join(", ")],
    [i18n.t("Transfer rate"), sync.bytes_per_second ? formatRate(sync.bytes_per_second) : ""],
    [i18n.t("Time left"), sync.remaining_seconds ? formatTimeLeft(sync.remaining_seconds) : ""],
  ];
  return rows.filter(([, value]) => value);
}

// formatTrafficToday formats a branch's traffic since midnight UTC, or returns undefined if it is unknown.
export function formatTrafficToday(days: Status["traffic"]): string | undefined {
  const today = days?.find((day) => day.date === new Date().toISOString().slice(0, 10));
  return today && formatSize(today.received + today.sent);
}
