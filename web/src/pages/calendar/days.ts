import { regionalLocale } from "../../ui/format";

// A View determines which days are shown for a date.
export type View = "day" | "week" | "month" | "agenda";

export const views: View[] = ["day", "week", "month", "agenda"];

// dayOf formats a date as "2026-03-09" in the browser's time zone.
export function dayOf(at: Date): string {
  const pad = (n: number) => String(n).padStart(2, "0");
  return `${String(at.getFullYear()).padStart(4, "0")}-${pad(at.getMonth() + 1)}-${pad(at.getDate())}`;
}

// startOfDay returns local midnight on the given day.
export const startOfDay = (day: string) => new Date(`${day}T00:00:00`);

export function addDays(day: string, days: number): string {
  const at = startOfDay(day);
  at.setDate(at.getDate() + days);
  return dayOf(at);
}

// minuteOfDay returns the wall-clock time in minutes after midnight.
export const minuteOfDay = (at: Date) => at.getHours() * 60 + at.getMinutes();

// shiftTime adds days and minutes in wall-clock time, so 09:00 plus one day is 09:00 even across a
// daylight saving change.
export function shiftTime(at: Date, days: number, minutes: number): Date {
  const to = new Date(at);
  to.setDate(to.getDate() + days);
  to.setMinutes(to.getMinutes() + minutes);
  return to;
}

// firstWeekday returns the first day of the week in the user's region, with 0 for Sunday.
function firstWeekday(): number {
  const locale = regionalLocale() as Intl.Locale & { getWeekInfo?(): { firstDay: number } };
  const first = locale.getWeekInfo?.().firstDay ?? (/^en(-(US|CA|AU))?$/.test(locale.baseName) ? 7 : 1);
  return first % 7;
}

// visibleDays returns the days that a view shows for a date.
export function visibleDays(view: View, date: string, first = firstWeekday()): string[] {
  const startOfWeek = (day: string) => addDays(day, -((startOfDay(day).getDay() - first + 7) % 7));
  const range = (day: string, n: number) => Array.from({ length: n }, (_, i) => addDays(day, i));
  switch (view) {
    case "day":
      return [date];
    case "week":
      return range(startOfWeek(date), 7);
    case "agenda":
      return range(date, 30);
    case "month": {
      const start = startOfWeek(`${date.slice(0, 8)}01`);
      const rows = addDays(start, 35).slice(0, 7) === date.slice(0, 7) ? 6 : 5;
      return range(start, rows * 7);
    }
  }
}

// addPeriods moves a date by a number of the view's periods: days, weeks, months or 30-day lists.
export function addPeriods(view: View, date: string, periods: number): string {
  if (view !== "month") return addDays(date, periods * { day: 1, week: 7, agenda: 30 }[view]);
  const at = startOfDay(`${date.slice(0, 8)}01`);
  at.setMonth(at.getMonth() + periods);
  return dayOf(at);
}

export interface Span {
  from: number; // minutes after midnight
  to: number;
}

interface Lane {
  lane: number;
  lanes: number;
}

// assignLanes places overlapping spans side by side. For each span, it returns the index of its lane and
// the number of lanes in its group of overlapping spans.
export function assignLanes(spans: Span[]): Lane[] {
  const out: Lane[] = spans.map(() => ({ lane: 0, lanes: 1 }));
  const indexesByStart = spans.map((_, i) => i).sort((a, b) => (spans[a] as Span).from - (spans[b] as Span).from);
  let group: number[] = [];
  let laneEnds: number[] = []; // end time of each lane
  const finishGroup = () => {
    for (const i of group) (out[i] as Lane).lanes = laneEnds.length;
    group = [];
    laneEnds = [];
  };
  for (const i of indexesByStart) {
    const { from, to } = spans[i] as Span;
    if (laneEnds.every((end) => end <= from)) finishGroup();
    const freeLane = laneEnds.findIndex((end) => end <= from);
    const lane = freeLane < 0 ? laneEnds.length : freeLane;
    laneEnds[lane] = to;
    (out[i] as Lane).lane = lane;
    group.push(i);
  }
  finishGroup();
  return out;
}
