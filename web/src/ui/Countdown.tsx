import { i18n } from "@lingui/core";
import { VisuallyHidden } from "@mantine/core";
import { useSyncExternalStore } from "react";
import { formatRelativeTime } from "./relativeTime";

let nowSeconds = Math.floor(Date.now() / 1000);
let timer: number | undefined;
const listeners = new Set<() => void>();

// subscribe calls listener every second until the returned function is called. All countdowns share one
// timer.
function subscribe(listener: () => void) {
  listeners.add(listener);
  timer ??= window.setInterval(() => {
    nowSeconds = Math.floor(Date.now() / 1000);
    for (const l of listeners) l();
  }, 1_000);
  return () => {
    listeners.delete(listener);
    if (listeners.size > 0) return;
    window.clearInterval(timer);
    timer = undefined;
  };
}

// formatRemaining formats seconds as m:ss, as hours and minutes, or as days and hours.
export function formatRemaining(seconds: number): string {
  const s = Math.abs(seconds);
  const [days, hours, minutes] = [Math.floor(s / 86_400), Math.floor(s / 3_600) % 24, Math.floor(s / 60) % 60];
  const pad2 = (n: number) => String(n).padStart(2, "0");
  const text = days
    ? hours
      ? i18n.t("{days} d {hours} h", { days, hours })
      : i18n.t("{days} d", { days })
    : hours
      ? i18n.t("{hours} h {minutes} min", { hours, minutes: pad2(minutes) })
      : `${minutes}:${pad2(s % 60)}`;
  return seconds < 0 ? `−${text}` : text;
}

// Countdown updates every second without rerendering its parent. Screen readers get a relative time, which
// is not announced on each tick. If prefixes is set, one of them precedes the time and replaces the minus sign.
export function Countdown({
  until,
  label,
  prefixes,
}: {
  until: string;
  label: string;
  prefixes?: { due: string; overdue: string };
}) {
  const seconds = Math.round(Date.parse(until) / 1000) - useNowSeconds();
  const text = prefixes
    ? `${seconds < 0 ? prefixes.overdue : prefixes.due} ${formatRemaining(Math.abs(seconds))}`
    : formatRemaining(seconds);
  const color =
    seconds < 0
      ? "var(--mantine-color-error)"
      : seconds < 3_600
        ? "light-dark(#a33600, var(--mantine-color-orange-4))"
        : undefined;
  return (
    <span
      role="timer"
      style={{ color, fontWeight: seconds < 3_600 ? 600 : undefined, whiteSpace: prefixes ? undefined : "nowrap" }}
    >
      <span aria-hidden="true">{text}</span>
      <VisuallyHidden>{`${label}: ${formatRelativeTime(until)}`}</VisuallyHidden>
    </span>
  );
}

const useNowSeconds = () => useSyncExternalStore(subscribe, () => nowSeconds);
