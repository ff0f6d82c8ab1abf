import { useQuery } from "@tanstack/react-query";
import { page } from "../../api/client";
import type { Span } from "./days";

const names = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"];

// hoursOf reads opening hours such as "Mon-Fri 09:00-13:00 14:00-18:00; Sat 09:00-12:00", by weekday.
export function hoursOf(text: string): Span[][] {
  const week: Span[][] = names.map(() => []);
  for (const part of text.toLowerCase().split(";")) {
    const [days = "", ...times] = part.trim().split(/\s+/);
    const [first = "", last = first] = days.split("-");
    const from = names.indexOf(first);
    if (from < 0 || !names.includes(last)) continue;
    const spans = times.map((t) => {
      const [a = 0, b = 0] = t.split("-").map((clock) => {
        const [h = 0, m = 0] = clock.split(":").map(Number);
        return h * 60 + m;
      });
      return { from: a, to: b };
    });
    for (let i = from; ; i = (i + 1) % 7) {
      week[i] = spans;
      if (names[i] === last) break;
    }
  }
  return week;
}

const office = hoursOf("Mon-Fri 08:00-18:00");

// useHours gives the opening hours of the company's first calendar, or those of most offices.
export const useHours = (): Span[][] =>
  useQuery({
    queryKey: ["list", "calendar", "hours"],
    queryFn: ({ signal }) => page("calendar", { fields: "hours", limit: 1 }, signal),
    staleTime: 600_000,
    select: ({ items: [first] }) => (first?.hours ? hoursOf(String(first.hours)) : office),
  }).data ?? office;
