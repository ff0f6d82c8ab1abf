import { i18n } from "@lingui/core";
import { Link } from "@tanstack/react-router";
import classes from "./agenda.module.css";
import { begin, dayOf } from "./days";
import { EntryLink } from "./EntryLink";
import type { Entry } from "./entries";
import { useDropDay } from "./useDropDay";

const most = 3; // entries in a cell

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
              {begin(day).toLocaleDateString(i18n.locale, { weekday: "short" })}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {weeks.map((week) => (
          <tr key={week[0]}>
            {week.map((day) => (
              <Cell
                key={day}
                day={day}
                other={day.slice(0, 7) !== date.slice(0, 7)}
                entries={entries.filter((e) => e.day === day)}
              />
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function Cell({ day, other, entries }: { day: string; other: boolean; entries: Entry[] }) {
  const [cell, over] = useDropDay<HTMLTableCellElement>(day);
  const name = begin(day).toLocaleDateString(i18n.locale, { day: "numeric", month: "long" });
  const shown = entries.length > most ? entries.slice(0, most - 1) : entries;
  const search = { view: "day", date: day } as never;
  return (
    <td ref={cell} data-other={other || undefined} data-over={over}>
      <div className={classes.dayHead}>
        <Link
          to="/agenda"
          search={search}
          className={classes.number}
          aria-label={i18n.t("{name}: {n, plural, =0 {nothing} one {# entry} other {# entries}}", {
            name,
            n: entries.length,
          })}
          aria-current={day === dayOf(new Date()) ? "date" : undefined}
        >
          {begin(day).getDate()}
        </Link>
        <Link
          to="/$entity/$id"
          params={{ entity: "activity", id: "new" }}
          search={newAt(day, 9 * 60) as never}
          className={classes.add}
          aria-label={i18n.t("New on {name}", { name })}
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
        {shown.map((entry) => (
          <li key={entry.id}>
            <EntryLink entry={entry} rows />
          </li>
        ))}
        {entries.length > shown.length && (
          <li>
            <Link to="/agenda" search={search} className={classes.more}>
              {i18n.t("{n} more", { n: entries.length - shown.length })}
            </Link>
          </li>
        )}
      </ul>
    </td>
  );
}

// newAt is what a new meeting has that begins so many minutes after midnight.
export function newAt(day: string, minutes: number) {
  const at = begin(day);
  at.setHours(0, minutes);
  return { kind: "meeting", at: at.toISOString() };
}
