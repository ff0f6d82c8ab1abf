import { i18n } from "@lingui/core";
import { Link } from "@tanstack/react-router";
import { formatDate } from "../../ui/format";
import classes from "./calendar.module.css";
import { dayOf, startOfDay } from "./days";
import { EntryLink } from "./EntryLink";
import type { Entry } from "./entries";
import { useDayDropTarget } from "./useDayDropTarget";

const maxEntriesPerDay = 3; // entries per cell

interface Props {
  days: string[];
  date: string;
  entries: Entry[];
}

export function Month({ days, date, entries }: Props) {
  const weeks = Array.from({ length: days.length / 7 }, (_, i) => days.slice(7 * i, 7 * i + 7));
  return (
    <table className={classes.month}>
      <thead>
        <tr>
          {weeks[0]?.map((day) => (
            <th key={day} scope="col">
              {formatDate(day, { weekday: "short" })}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {weeks.map((week) => (
          <tr key={week[0]}>
            {week.map((day) => (
              <DayCell
                key={day}
                day={day}
                outsideMonth={day.slice(0, 7) !== date.slice(0, 7)}
                entries={entries.filter((e) => e.day === day)}
              />
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function DayCell({ day, outsideMonth, entries }: { day: string; outsideMonth: boolean; entries: Entry[] }) {
  const [cell, isDragOver] = useDayDropTarget<HTMLTableCellElement>(day);
  const name = formatDate(day, { day: "numeric", month: "long" });
  const visibleEntries = entries.length > maxEntriesPerDay ? entries.slice(0, maxEntriesPerDay - 1) : entries;
  const search = { view: "day", date: day };
  return (
    <td ref={cell} data-other={outsideMonth || undefined} data-over={isDragOver}>
      <div className={classes.dayHead}>
        <Link
          to="/agenda"
          search={search}
          className={classes.number}
          aria-label={i18n.t("{name}: {n, plural, =0 {no events} one {# event} other {# events}}", {
            name,
            n: entries.length,
          })}
          aria-current={day === dayOf(new Date()) ? "date" : undefined}
        >
          {startOfDay(day).getDate()}
        </Link>
        <Link
          to="/$entity/new"
          params={{ entity: "activity" }}
          search={meetingDefaults(day, 9 * 60)}
          className={classes.add}
          aria-label={i18n.t("New event on {name}", { name })}
        >
          +
        </Link>
      </div>
      {entries.length > 0 && (
        <span className={classes.few} aria-hidden="true">
          {entries.length}
        </span>
      )}
      <ul>
        {visibleEntries.map((entry) => (
          <li key={entry.id}>
            <EntryLink entry={entry} inMonthView />
          </li>
        ))}
        {entries.length > visibleEntries.length && (
          <li>
            <Link to="/agenda" search={search} className={classes.more}>
              {i18n.t("{n} more", { n: entries.length - visibleEntries.length })}
            </Link>
          </li>
        )}
      </ul>
    </td>
  );
}

// meetingDefaults returns the initial fields of a meeting that starts the given number of minutes after
// midnight.
export function meetingDefaults(day: string, minutes: number) {
  const start = startOfDay(day);
  start.setHours(0, minutes);
  return { kind: "meeting", at: start.toISOString() };
}
