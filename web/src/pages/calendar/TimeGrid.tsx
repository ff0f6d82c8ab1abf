import { i18n } from "@lingui/core";
import { Link, useNavigate } from "@tanstack/react-router";
import { type CSSProperties, type MouseEvent, useEffect, useRef } from "react";
import { formatDate } from "../../ui/format";
import classes from "./calendar.module.css";
import { assignLanes, dayOf, minuteOfDay, type Span, startOfDay } from "./days";
import { EntryLink } from "./EntryLink";
import type { Entry } from "./entries";
import { useBusinessHours } from "./hours";
import { meetingDefaults } from "./Month";
import { useDayDropTarget } from "./useDayDropTarget";

const hourHeight = 44; // pixels

// TimeGrid shows one column per day, with entries positioned by time.
export function TimeGrid({ days, entries }: { days: string[]; entries: Entry[] }) {
  const hours = useBusinessHours();
  const scroll = useRef<HTMLElement>(null);
  useEffect(() => {
    scroll.current?.scrollTo({ top: 7.5 * hourHeight });
  }, []);
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: a scrollable region must be focusable
    <section ref={scroll} className={classes.scroll} tabIndex={0} aria-label={i18n.t("Time grid")}>
      <div className={classes.grid} style={{ "--days": days.length, "--hour": `${hourHeight}px` } as CSSProperties}>
        <div className={classes.head}>
          <span />
          {days.map((day) => (
            <DayHeader key={day} day={day} entries={entries.filter((e) => e.day === day && !e.startsAt)} />
          ))}
        </div>
        <div className={classes.clock} aria-hidden="true">
          {Array.from({ length: 23 }, (_, i) => new Date(2026, 0, 1, i + 1)).map((time) => (
            <span key={time.getHours()} style={{ top: time.getHours() * hourHeight }}>
              {formatDate(time, { hour: "numeric" })}
            </span>
          ))}
        </div>
        {days.map((day) => (
          <DayColumn
            key={day}
            day={day}
            businessHours={hours[startOfDay(day).getDay()] ?? []}
            entries={entries.filter((e) => e.day === day && e.startsAt)}
          />
        ))}
      </div>
    </section>
  );
}

function DayHeader({ day, entries }: { day: string; entries: Entry[] }) {
  const [cell, isDragOver] = useDayDropTarget<HTMLDivElement>(day);
  return (
    <div ref={cell} className={classes.headDay} data-over={isDragOver}>
      <Link
        to="/agenda"
        search={{ view: "day", date: day }}
        className={classes.number}
        aria-current={day === dayOf(new Date()) ? "date" : undefined}
      >
        {formatDate(day, { weekday: "short", day: "numeric", month: "numeric" })}
      </Link>
      {entries.map((e) => (
        <EntryLink key={e.id} entry={e} />
      ))}
    </div>
  );
}

const spanOf = (e: Entry): Span => {
  const from = minuteOfDay(e.startsAt as Date);
  return { from, to: Math.min(from + Math.max(e.minutes, 30), 24 * 60) };
};

function DayColumn({ day, businessHours, entries }: { day: string; businessHours: Span[]; entries: Entry[] }) {
  const [column, isDragOver] = useDayDropTarget<HTMLElement>(day, hourHeight);
  const navigate = useNavigate();
  const lanes = assignLanes(entries.map(spanOf));
  const now = new Date();
  const createMeeting = (event: MouseEvent<HTMLElement>) => {
    if ((event.target as HTMLElement).closest("a")) return;
    const offsetY = event.clientY - event.currentTarget.getBoundingClientRect().top;
    const minutes = Math.floor(((offsetY / hourHeight) * 60) / 30) * 30;
    navigate({
      to: "/$entity/new",
      params: { entity: "activity" },
      search: meetingDefaults(day, minutes),
    });
  };
  return (
    // biome-ignore lint/a11y/useKeyWithClickEvents: the C shortcut and the New button do the same
    <section
      ref={column}
      className={classes.column}
      data-over={isDragOver}
      aria-label={formatDate(day, { weekday: "long", day: "numeric", month: "long" })}
      onClick={createMeeting}
    >
      {businessHours.map((s) => (
        <div key={s.from} className={classes.open} style={spanStyle(s)} />
      ))}
      <div className={classes.lines} />
      {entries.map((e, i) => {
        const { lane = 0, lanes: laneCount = 1 } = lanes[i] ?? {};
        const style = {
          ...spanStyle(spanOf(e)),
          insetInlineStart: `${(lane / laneCount) * 100}%`,
          width: `${100 / laneCount}%`,
        };
        return (
          <div key={e.id} className={classes.placed} style={style}>
            <EntryLink entry={e} />
          </div>
        );
      })}
      {day === dayOf(now) && <div className={classes.now} style={{ top: (minuteOfDay(now) / 60) * hourHeight }} />}
    </section>
  );
}

const spanStyle = ({ from, to }: Span) => ({ top: (from / 60) * hourHeight, height: ((to - from) / 60) * hourHeight });
