import { useQuery } from "@tanstack/react-query";
import { fetchPage } from "../../api/client";
import type { Span } from "./days";

const weekdays = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"];

// parseHours parses business hours such as "Mon-Fri 09:00-13:00 14:00-18:00; Sat 09:00-12:00" into spans
// per weekday. A span that ends on the next day, such as 22:00-06:00, is split at midnight.
export function parseHours(text: string): Span[][] {
  const week: Span[][] = weekdays.map(() => []);
  for (const part of text.toLowerCase().split(";")) {
    const [days = "", ...times] = part.trim().split(/\s+/);
    const [first = "", last = first] = days.split("-");
    const from = weekdays.indexOf(first);
    if (from < 0 || !weekdays.includes(last)) continue;
    const spans = times.map((t) => {
      const [startMinute = 0, endMinute = 0] = t.split("-").map((clock) => {
        const [h = 0, m = 0] = clock.split(":").map(Number);
        return h * 60 + m;
      });
      return { from: startMinute, to: endMinute };
    });
    for (let i = from; ; i = (i + 1) % 7) {
      week[i] = spans;
      if (weekdays[i] === last) break;
    }
  }
  return week.map((spans, i) => [
    ...(week[(i + 6) % 7] ?? []).filter((s) => s.to < s.from && s.to > 0).map((s) => ({ from: 0, to: s.to })),
    ...spans.map((s) => (s.to < s.from ? { from: s.from, to: 24 * 60 } : s)),
  ]);
}

const defaultHours = parseHours("Mon-Fri 08:00-18:00");

// useBusinessHours returns the business hours per weekday, starting with Sunday. They come from the first
// record of the calendar entity. If there is no such record or it has no hours, the result is
// defaultHours.
export const useBusinessHours = (): Span[][] =>
  useQuery({
    queryKey: ["list", "calendar", "hours"],
    queryFn: ({ signal }) => fetchPage("calendar", { fields: "hours", limit: 1 }, signal),
    staleTime: 600_000,
    select: ({ items: [first] }) => (first?.hours ? parseHours(String(first.hours)) : defaultHours),
  }).data ?? defaultHours;
