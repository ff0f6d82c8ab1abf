import { i18n } from "@lingui/core";

// A view shows some days, of which the first follows from a date.
export type View = "day" | "week" | "month" | "agenda";

export const views: View[] = ["day", "week", "month", "agenda"];

// dayOf is a date as inputs have it, "2026-03-09", in the browser's time zone.
export function dayOf(at: Date): string {
  const two = (n: number) => String(n).padStart(2, "0");
  return `${String(at.getFullYear()).padStart(4, "0")}-${two(at.getMonth() + 1)}-${two(at.getDate())}`;
}

// begin is the first moment of a day.
export const begin = (day: string) => new Date(`${day}T00:00:00`);

export function later(day: string, days: number): string {
  const at = begin(day);
  at.setDate(at.getDate() + days);
  return dayOf(at);
}

// minuteOf is how long after midnight a moment is, on the clock.
export const minuteOf = (at: Date) => at.getHours() * 60 + at.getMinutes();

// shifted moves a moment by days and minutes on the clock, whatever the clocks change meanwhile.
export function shifted(at: Date, days: number, minutes: number): Date {
  const to = new Date(at);
  to.setDate(to.getDate() + days);
  to.setMinutes(to.getMinutes() + minutes);
  return to;
}

// firstWeekday is on which day a week begins in a language, 0 for Sunday. The browser's language says
// more than the app's, which has no country.
export function firstWeekday(language = i18n.locale): number {
  const spoken = navigator.languages.find((l) => l.startsWith(language)) ?? language;
  const locale = new Intl.Locale(spoken) as Intl.Locale & { getWeekInfo?(): { firstDay: number } };
  const first = locale.getWeekInfo?.().firstDay ?? (/^en(-(US|CA|AU))?$/.test(spoken) ? 7 : 1);
  return first % 7;
}

// daysOf are the days that a view shows around a date.
export function daysOf(view: View, date: string, first = firstWeekday()): string[] {
  const from = (day: string) => later(day, -((begin(day).getDay() - first + 7) % 7));
  const some = (day: string, n: number) => Array.from({ length: n }, (_, i) => later(day, i));
  switch (view) {
    case "day":
      return [date];
    case "week":
      return some(from(date), 7);
    case "agenda":
      return some(date, 30);
    case "month": {
      const start = from(`${date.slice(0, 8)}01`);
      const rows = later(start, 35).slice(0, 7) === date.slice(0, 7) ? 6 : 5;
      return some(start, rows * 7);
    }
  }
}

// turned is the date after so many pages of a view.
export function turned(view: View, date: string, pages: number): string {
  if (view !== "month") return later(date, pages * { day: 1, week: 7, agenda: 30 }[view]);
  const at = begin(`${date.slice(0, 8)}01`);
  at.setMonth(at.getMonth() + pages);
  return dayOf(at);
}

export interface Span {
  from: number; // minutes after midnight
  to: number;
}

export interface Lane {
  lane: number;
  lanes: number;
}

// laned puts what happens at the same time beside each other.
export function laned(spans: Span[]): Lane[] {
  const out: Lane[] = spans.map(() => ({ lane: 0, lanes: 1 }));
  const order = spans.map((_, i) => i).sort((a, b) => (spans[a] as Span).from - (spans[b] as Span).from);
  let group: number[] = [];
  let ends: number[] = []; // of each lane
  const close = () => {
    for (const i of group) (out[i] as Lane).lanes = ends.length;
    group = [];
    ends = [];
  };
  for (const i of order) {
    const { from, to } = spans[i] as Span;
    if (ends.every((end) => end <= from)) close();
    const free = ends.findIndex((end) => end <= from);
    const lane = free < 0 ? ends.length : free;
    ends[lane] = to;
    (out[i] as Lane).lane = lane;
    group.push(i);
  }
  close();
  return out;
}
