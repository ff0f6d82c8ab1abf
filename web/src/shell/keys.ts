import { useLocalStorage } from "@mantine/hooks";
import { useEffect, useRef } from "react";

// A Command is what a key does: it opens a page, or something above the page.
export type Command = "find" | "keys" | "new" | `/${string}`;

// Two keys, one after the other, lead to a page.
export const jumps: Record<string, Command> = {
  h: "/",
  n: "/attention",
  a: "/account",
  c: "/contact",
  l: "/lead",
  t: "/activity",
  o: "/opportunity",
  q: "/quote",
  r: "/order",
  i: "/invoice",
  s: "/case",
  p: "/product",
  k: "/agenda",
  b: "/fleet",
  d: "/desk",
};

const single: Record<string, Command> = { "?": "keys", "/": "find", c: "new" };

// pressed returns what a key without Ctrl or Alt does after the one before.
export function pressed(before: string, key: string): Command | undefined {
  return before === "g" ? jumps[key] : single[key];
}

// typing reports whether a key that is pressed there belongs to what is typed or chosen there.
function typing(target: EventTarget | null): boolean {
  return (
    target instanceof HTMLElement &&
    (target.isContentEditable ||
      target.closest("input, textarea, select, [role=dialog], [role=menu], [role=listbox], [role=combobox]") !== null)
  );
}

export const useSingleKeys = () =>
  useLocalStorage({ key: "tradepost.keys", defaultValue: true, getInitialValueInEffect: false });

// useKeys runs what keys are for, except while somebody types. A letter that another part of the page
// has used is left alone.
export function useKeys(run: (command: Command) => void) {
  const [on] = useSingleKeys();
  const latest = useRef(run);
  latest.current = run;
  useEffect(() => {
    let before = "";
    let since = 0;
    const press = (event: KeyboardEvent) => {
      if ((event.ctrlKey || event.metaKey) && !event.altKey && !event.shiftKey && event.key.toLowerCase() === "k") {
        event.preventDefault();
        latest.current("find");
        return;
      }
      if (!on || event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey || typing(event.target))
        return;
      const command = pressed(event.timeStamp - since < 1_500 ? before : "", event.key);
      before = command ? "" : event.key;
      since = event.timeStamp;
      if (!command) return;
      event.preventDefault();
      latest.current(command);
    };
    window.addEventListener("keydown", press);
    return () => window.removeEventListener("keydown", press);
  }, [on]);
}
