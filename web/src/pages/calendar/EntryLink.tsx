import { draggable } from "@atlaskit/pragmatic-drag-and-drop/element/adapter";
import { Link } from "@tanstack/react-router";
import { type KeyboardEvent, useEffect, useRef } from "react";
import { formatDate } from "../../ui/format";
import classes from "./calendar.module.css";
import type { Entry } from "./entries";
import { isMovable, useMove } from "./reschedule";

const arrowKeyOffsets: Record<string, [days: number, minutes: number]> = {
  ArrowLeft: [-1, 0],
  ArrowRight: [1, 0],
  ArrowUp: [0, -15],
  ArrowDown: [0, 15],
};

const formatTime = (startsAt: Date) => formatDate(startsAt, { hour: "numeric", minute: "2-digit" });

// EntryLink links to the entry's record. Dragging it, or pressing Alt and an arrow key, reschedules the
// entry.
export function EntryLink({ entry, inMonthView }: { entry: Entry; inMonthView?: boolean }) {
  const { item, source, startsAt, title, done } = entry;
  const link = useRef<HTMLAnchorElement>(null);
  const move = useMove();
  useEffect(() => {
    if (link.current && isMovable(entry)) {
      return draggable({ element: link.current, getInitialData: () => ({ entry }) });
    }
  }, [entry]);
  const onKeyDown = (event: KeyboardEvent) => {
    const [days, minutes] = (event.altKey && arrowKeyOffsets[event.key]) || [0, 0];
    if (days === 0 && minutes === 0) return;
    event.preventDefault();
    if (startsAt && !inMonthView) move(entry, days, minutes);
    else move(entry, days + Math.sign(minutes) * (inMonthView ? 7 : 0), 0); // in the month view, up and down move by a week
  };
  return (
    <Link
      ref={link}
      to="/$entity/$id"
      params={{ entity: source.entity.name, id: item.id }}
      className={classes.entry}
      data-entry={entry.id}
      data-all-day={startsAt ? undefined : true}
      data-done={done || undefined}
      title={`${source.label}: ${title}`}
      aria-keyshortcuts="Alt+ArrowLeft Alt+ArrowRight Alt+ArrowUp Alt+ArrowDown"
      onKeyDown={onKeyDown}
    >
      {startsAt && <b>{formatTime(startsAt)} </b>}
      {title}
    </Link>
  );
}
