import { dropTargetForElements } from "@atlaskit/pragmatic-drag-and-drop/element/adapter";
import { useEffect, useRef, useState } from "react";
import { startOfDay } from "./days";
import type { Entry } from "./entries";
import { useMove } from "./reschedule";

// useDayDropTarget makes a day a drop target for entries. It returns a ref for the day's element and
// whether an entry is being dragged over it. If hourHeight (pixels) is set, only timed entries can be
// dropped, and the vertical drag distance also changes their time.
export function useDayDropTarget<T extends HTMLElement>(day: string, hourHeight = 0) {
  const element = useRef<T>(null);
  const [isDragOver, setDragOver] = useState(false);
  const move = useMove();
  const moveRef = useRef(move);
  moveRef.current = move;
  useEffect(() => {
    if (!element.current) return;
    return dropTargetForElements({
      element: element.current,
      canDrop: ({ source }) =>
        "entry" in source.data && (hourHeight === 0 || (source.data.entry as Entry).startsAt !== undefined),
      onDragEnter: () => setDragOver(true),
      onDragLeave: () => setDragOver(false),
      onDrop: ({ source, location }) => {
        setDragOver(false);
        const entry = source.data.entry as Entry;
        const days = Math.round((startOfDay(day).getTime() - startOfDay(entry.day).getTime()) / 86_400_000);
        const deltaY = location.current.input.clientY - location.initial.input.clientY;
        moveRef.current(entry, days, hourHeight > 0 ? Math.round(((deltaY / hourHeight) * 60) / 15) * 15 : 0);
      },
    });
  }, [day, hourHeight]);
  return [element, isDragOver || undefined] as const;
}
