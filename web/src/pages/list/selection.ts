import { useMemo, useRef, useState } from "react";
import type { Item } from "../../api/types";

export interface Selection {
  selected: Map<string, Item>;
  everything: boolean; // all matching records are selected, including those not loaded yet
  locked: boolean; // selecting is disabled while the rows of the previous query are shown
  select: (index: number, extendRange: boolean) => void; // toggles one row, or with extendRange all rows from the last clicked one to index
  selectLoaded: () => void; // selects all loaded records, or clears the selection if all are already selected
  selectAll: () => void;
  clear: () => void;
}

// useSelection tracks the selected records. The list parameter is a key that identifies the query, and the
// selection resets when it changes. isStale is true while items still holds the results of an earlier
// query.
export function useSelection(items: Map<number, Item>, list: string, isStale: boolean): Selection {
  const [state, setState] = useState({ list, selected: new Map<string, Item>(), everything: false });
  const [loadedKey, setLoadedKey] = useState(list); // the list that the items belong to
  if (!isStale && loadedKey !== list) setLoadedKey(list);
  const locked = loadedKey !== list;
  const lastClickedIndex = useRef(0);
  const current = state.list === list ? state : { list, selected: new Map<string, Item>(), everything: false };
  return useMemo(() => {
    const setSelection = (selected: Map<string, Item>, everything = false) =>
      locked || setState({ list, selected, everything });
    return {
      ...current,
      locked,
      select: (index, extendRange) => {
        const selected = new Map(current.everything ? byID(items) : current.selected);
        const shouldSelect = !selected.has(items.get(index)?.id ?? "");
        const [from, to] = extendRange
          ? [Math.min(lastClickedIndex.current, index), Math.max(lastClickedIndex.current, index)]
          : [index, index];
        for (const [itemIndex, item] of items) {
          if (itemIndex < from || itemIndex > to) continue;
          if (shouldSelect) selected.set(item.id, item);
          else selected.delete(item.id);
        }
        lastClickedIndex.current = index;
        setSelection(selected);
      },
      selectLoaded: () => setSelection(current.selected.size < items.size ? byID(items) : new Map()),
      selectAll: () => setSelection(byID(items), true),
      clear: () => setSelection(new Map()),
    };
  }, [current, items, list, locked]);
}

const byID = (items: Map<number, Item>) => new Map([...items.values()].map((it) => [it.id, it]));
