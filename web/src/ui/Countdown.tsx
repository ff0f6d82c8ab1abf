import { i18n } from "@lingui/core";
import { VisuallyHidden } from "@mantine/core";
import { useSyncExternalStore } from "react";
import { ago } from "./ago";

let second = Math.floor(Date.now() / 1000);
let timer: number | undefined;
const listeners = new Set<() => void>();

// subscribe keeps one clock for all that tick.
function subscribe(listener: () => void) {
  listeners.add(listener);
  timer ??= window.setInterval(() => {
    second = Math.floor(Date.now() / 1000);
    for (const l of listeners) l();
  }, 1_000);
  return () => {
    listeners.delete(listener);
    if (listeners.size > 0) return;
    window.clearInterval(timer);
    timer = undefined;
  };
}

// left writes seconds as a clock does, and in days where there are many.
export function left(seconds: number): string {
  const s = Math.abs(seconds);
  const [days, hours, minutes] = [Math.floor(s / 86_400), Math.floor(s / 3_600) % 24, Math.floor(s / 60) % 60];
  const two = (n: number) => String(n).padStart(2, "0");
  const text = days
    ? i18n.t("{days} d {hours} h", { days, hours })
    : hours
      ? i18n.t("{hours} h {minutes} min", { hours, minutes: two(minutes) })
      : `${minutes}:${two(s % 60)}`;
  return seconds < 0 ? `−${text}` : text;
}

// Countdown ticks by itself: nothing around it is shown anew. Screen readers are told the time in words, and
// only when they come by.
export function Countdown({ until, what }: { until: string; what: string }) {
  const seconds = Math.round(Date.parse(until) / 1000) - useClock();
  const color =
    seconds < 0
      ? "var(--mantine-color-error)"
      : seconds < 3_600
        ? "light-dark(#a33600, var(--mantine-color-orange-4))"
        : undefined;
  return (
    <span role="timer" style={{ color, fontWeight: seconds < 3_600 ? 600 : undefined, whiteSpace: "nowrap" }}>
      <span aria-hidden="true">{left(seconds)}</span>
      <VisuallyHidden>{`${what}: ${ago(until)}`}</VisuallyHidden>
    </span>
  );
}

const useClock = () => useSyncExternalStore(subscribe, () => second);
