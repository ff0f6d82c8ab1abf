import { useLocalStorage } from "@mantine/hooks";
import { useEffect, useRef } from "react";

// A Command is the action of a shortcut: it opens a page or a dialog.
type Command = "openPalette" | "showShortcuts" | "new" | `/${string}`;

// goToKeys maps the key pressed after "g" to a page.
export const goToKeys: Record<string, Command> = {
  h: "/",
  n: "/reviews",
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

const singleKeys: Record<string, Command> = { "?": "showShortcuts", "/": "openPalette", c: "new" };

// commandForKey returns the command for a key pressed without modifiers, given the previous key.
export function commandForKey(previousKey: string, key: string): Command | undefined {
  return previousKey === "g" ? goToKeys[key] : singleKeys[key];
}

// handlesOwnKeys reports whether the target is in an input, dialog or menu, where single-key shortcuts
// must not fire.
function handlesOwnKeys(target: EventTarget | null): boolean {
  return (
    target instanceof HTMLElement &&
    (target.isContentEditable ||
      target.closest("input, textarea, select, [role=dialog], [role=menu], [role=listbox], [role=combobox]") !== null)
  );
}

export const useSingleKeysEnabled = () =>
  useLocalStorage({ key: "tradepost.keys", defaultValue: true, getInitialValueInEffect: false });

// useShortcuts calls run for each keyboard shortcut. It ignores single keys while the user is typing, and
// keys that another handler has consumed.
export function useShortcuts(run: (command: Command) => void) {
  const [enabled] = useSingleKeysEnabled();
  const runRef = useRef(run);
  runRef.current = run;
  useEffect(() => {
    let previousKey = "";
    let previousKeyAt = 0;
    const onKeyDown = (event: KeyboardEvent) => {
      if ((event.ctrlKey || event.metaKey) && !event.altKey && !event.shiftKey && event.key.toLowerCase() === "k") {
        event.preventDefault();
        runRef.current("openPalette");
        return;
      }
      if (
        !enabled ||
        event.defaultPrevented ||
        event.ctrlKey ||
        event.metaKey ||
        event.altKey ||
        handlesOwnKeys(event.target)
      )
        return;
      const command = commandForKey(event.timeStamp - previousKeyAt < 1_500 ? previousKey : "", event.key);
      previousKey = command ? "" : event.key;
      previousKeyAt = event.timeStamp;
      if (!command) return;
      event.preventDefault();
      runRef.current(command);
    };
    window.addEventListener("keydown", onKeyDown);
    return () => window.removeEventListener("keydown", onKeyDown);
  }, [enabled]);
}
