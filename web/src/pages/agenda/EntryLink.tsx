import { draggable } from "@atlaskit/pragmatic-drag-and-drop/element/adapter";
import { i18n } from "@lingui/core";
import { Link } from "@tanstack/react-router";
import { type KeyboardEvent, useEffect, useRef } from "react";
import classes from "./agenda.module.css";
import type { Entry } from "./entries";
import { movable, useMove } from "./moving";

const arrows: Record<string, [days: number, minutes: number]> = {
  ArrowLeft: [-1, 0],
  ArrowRight: [1, 0],
  ArrowUp: [0, -15],
  ArrowDown: [0, 15],
};

export const clock = (at: Date) => at.toLocaleTimeString(i18n.locale, { hour: "numeric", minute: "2-digit" });

// EntryLink leads to the record. Dragged, or with Alt and an arrow, it goes to another time.
export function EntryLink({ entry, rows }: { entry: Entry; rows?: boolean }) {
  const { item, source, at, title, done } = entry;
  const link = useRef<HTMLAnchorElement>(null);
  const move = useMove();
  useEffect(() => {
    if (link.current && movable(entry)) {
      return draggable({ element: link.current, getInitialData: () => ({ entry }) });
    }
  }, [entry]);
  const press = (event: KeyboardEvent) => {
    const [days, minutes] = (event.altKey && arrows[event.key]) || [0, 0];
    if (days === 0 && minutes === 0) return;
    event.preventDefault();
    if (at && !rows) move(entry, days, minutes);
    else move(entry, days + Math.sign(minutes) * (rows ? 7 : 0), 0); // in a month, up is the week before
  };
  return (
    <Link
      ref={link}
      to="/$entity/$id"
      params={{ entity: source.entity.name, id: item.id }}
      className={classes.entry}
      data-entry={entry.id}
      data-whole={at ? undefined : true}
      data-done={done || undefined}
      title={`${source.label}: ${title}`}
      aria-keyshortcuts="Alt+ArrowLeft Alt+ArrowRight Alt+ArrowUp Alt+ArrowDown"
      onKeyDown={press}
    >
      {at && <b>{clock(at)} </b>}
      {title}
    </Link>
  );
}
