import { relativeFormat } from "./format";

const units: [Intl.RelativeTimeFormatUnit, number][] = [
  ["day", 86_400],
  ["hour", 3_600],
  ["minute", 60],
  ["second", 1],
];

// formatRelativeTime formats a timestamp relative to now, such as "2 hours ago" or "in 3 days".
export function formatRelativeTime(instant: string, now = Date.now()): string {
  const seconds = (Date.parse(instant) - now) / 1000;
  const [unit, unitSeconds] = units.find(([, s]) => Math.abs(seconds) >= s) ?? ["second", 1];
  return relativeFormat().format(Math.round(seconds / unitSeconds), unit);
}
