import { dropTargetForElements } from "@atlaskit/pragmatic-drag-and-drop/element/adapter";
import { useEffect, useRef, useState } from "react";
import { begin } from "./days";
import type { Entry } from "./entries";
import { useMove } from "./moving";

// useDropDay lets entries be dropped on a day. With pixels for an hour, what has a time also gets
// another one, by how far it was dragged up or down.
export function useDropDay<T extends HTMLElement>(day: string, hour = 0) {
  const element = useRef<T>(null);
  const [over, setOver] = useState(false);
  const move = useMove();
  const latest = useRef(move);
  latest.current = move;
  useEffect(() => {
    if (!element.current) return;
    return dropTargetForElements({
      element: element.current,
      canDrop: ({ source }) => "entry" in source.data && (hour === 0 || (source.data.entry as Entry).at !== undefined),
      onDragEnter: () => setOver(true),
      onDragLeave: () => setOver(false),
      onDrop: ({ source, location }) => {
        setOver(false);
        const entry = source.data.entry as Entry;
        const days = Math.round((begin(day).getTime() - begin(entry.day).getTime()) / 86_400_000);
        const down = location.current.input.clientY - location.initial.input.clientY;
        latest.current(entry, days, hour > 0 ? Math.round(((down / hour) * 60) / 15) * 15 : 0);
      },
    });
  }, [day, hour]);
  return [element, over || undefined] as const;
}
