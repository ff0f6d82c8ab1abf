import { i18n } from "@lingui/core";
import { Link, useNavigate } from "@tanstack/react-router";
import { type CSSProperties, type MouseEvent, useEffect, useRef } from "react";
import classes from "./agenda.module.css";
import { begin, dayOf, laned, minuteOf, type Span } from "./days";
import { EntryLink } from "./EntryLink";
import type { Entry } from "./entries";
import { useHours } from "./hours";
import { newAt } from "./Month";
import { useDropDay } from "./useDropDay";

const hour = 44; // pixels

// Times shows days beside each other, with what happens in them by the clock.
export function Times({ days, entries }: { days: string[]; entries: Entry[] }) {
  const hours = useHours();
  const scroll = useRef<HTMLElement>(null);
  useEffect(() => {
    scroll.current?.scrollTo({ top: 7.5 * hour });
  }, []);
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: what scrolls has to be reached by keyboard
    <section ref={scroll} className={classes.scroll} tabIndex={0} aria-label={i18n.t("Times")}>
      <div className={classes.grid} style={{ "--days": days.length, "--hour": `${hour}px` } as CSSProperties}>
        <div className={classes.head}>
          <span />
          {days.map((day) => (
            <Head key={day} day={day} entries={entries.filter((e) => e.day === day && !e.at)} />
          ))}
        </div>
        <div className={classes.clock} aria-hidden="true">
          {Array.from({ length: 23 }, (_, i) => new Date(2026, 0, 1, i + 1)).map((at) => (
            <span key={at.getHours()} style={{ top: at.getHours() * hour }}>
              {at.toLocaleTimeString(i18n.locale, { hour: "numeric" })}
            </span>
          ))}
        </div>
        {days.map((day) => (
          <Column
            key={day}
            day={day}
            open={hours[begin(day).getDay()] ?? []}
            entries={entries.filter((e) => e.day === day && e.at)}
          />
        ))}
      </div>
    </section>
  );
}

function Head({ day, entries }: { day: string; entries: Entry[] }) {
  const [cell, over] = useDropDay<HTMLDivElement>(day);
  return (
    <div ref={cell} className={classes.headDay} data-over={over}>
      <Link
        to="/agenda"
        search={{ view: "day", date: day } as never}
        className={classes.number}
        aria-current={day === dayOf(new Date()) ? "date" : undefined}
      >
        {begin(day).toLocaleDateString(i18n.locale, { weekday: "short", day: "numeric", month: "numeric" })}
      </Link>
      {entries.map((e) => (
        <EntryLink key={e.id} entry={e} />
      ))}
    </div>
  );
}

const spanOf = (e: Entry): Span => {
  const from = minuteOf(e.at as Date);
  return { from, to: Math.min(from + Math.max(e.minutes, 30), 24 * 60) };
};

function Column({ day, open, entries }: { day: string; open: Span[]; entries: Entry[] }) {
  const [column, over] = useDropDay<HTMLElement>(day, hour);
  const go = useNavigate();
  const lanes = laned(entries.map(spanOf));
  const now = new Date();
  const make = (event: MouseEvent<HTMLElement>) => {
    if ((event.target as HTMLElement).closest("a")) return;
    const down = event.clientY - event.currentTarget.getBoundingClientRect().top;
    const minutes = Math.floor(((down / hour) * 60) / 30) * 30;
    go({ to: "/$entity/$id", params: { entity: "activity", id: "new" }, search: newAt(day, minutes) as never });
  };
  return (
    // biome-ignore lint/a11y/useKeyWithClickEvents: the key C and the button do the same
    <section
      ref={column}
      className={classes.column}
      data-over={over}
      aria-label={begin(day).toLocaleDateString(i18n.locale, { weekday: "long", day: "numeric", month: "long" })}
      onClick={make}
    >
      {open.map((s) => (
        <div key={s.from} className={classes.open} style={across(s)} />
      ))}
      <div className={classes.lines} />
      {entries.map((e, i) => {
        const { lane = 0, lanes: all = 1 } = lanes[i] ?? {};
        const style = { ...across(spanOf(e)), insetInlineStart: `${(lane / all) * 100}%`, width: `${100 / all}%` };
        return (
          <div key={e.id} className={classes.placed} style={style}>
            <EntryLink entry={e} />
          </div>
        );
      })}
      {day === dayOf(now) && <div className={classes.now} style={{ top: (minuteOf(now) / 60) * hour }} />}
    </section>
  );
}

const across = ({ from, to }: Span) => ({ top: (from / 60) * hour, height: ((to - from) / 60) * hour });
