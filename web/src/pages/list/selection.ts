import { useMemo, useRef, useState } from "react";
import type { Item } from "../../api/types";

export interface Selection {
  chosen: Map<string, Item>;
  everything: boolean; // also what is not read yet
  locked: boolean; // the rows are still those of the list before
  choose: (index: number, through: boolean) => void; // through: all from the last one that was chosen
  chooseShown: () => void; // or none, if all are chosen
  chooseEverything: () => void;
  clear: () => void;
}

// useSelection keeps which records of a list are chosen, until the list is another one. Items that
// are placeholders were read for an earlier question.
export function useSelection(items: Map<number, Item>, list: string, placeholders: boolean): Selection {
  const [state, setState] = useState({ list, chosen: new Map<string, Item>(), everything: false });
  const [read, setRead] = useState(list); // which the items are of
  if (!placeholders && read !== list) setRead(list);
  const locked = read !== list;
  const last = useRef(0);
  const present = state.list === list ? state : { list, chosen: new Map<string, Item>(), everything: false };
  return useMemo(() => {
    const set = (chosen: Map<string, Item>, everything = false) => locked || setState({ list, chosen, everything });
    return {
      ...present,
      locked,
      choose: (index, through) => {
        const chosen = new Map(present.everything ? byID(items) : present.chosen);
        const on = !chosen.has(items.get(index)?.id ?? "");
        const [from, to] = through ? [Math.min(last.current, index), Math.max(last.current, index)] : [index, index];
        for (const [at, item] of items) {
          if (at < from || at > to) continue;
          if (on) chosen.set(item.id, item);
          else chosen.delete(item.id);
        }
        last.current = index;
        set(chosen);
      },
      chooseShown: () => set(present.chosen.size < items.size ? byID(items) : new Map()),
      chooseEverything: () => set(byID(items), true),
      clear: () => set(new Map()),
    };
  }, [present, items, list, locked]);
}

const byID = (items: Map<number, Item>) => new Map([...items.values()].map((it) => [it.id, it]));
