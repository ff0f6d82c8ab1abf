import { useSyncExternalStore } from "react";

// A Doubt is why the node wants a proof of who sits here: the session has ended, or the last proof is
// too old for what was asked.
export type Doubt = "ended" | "old";

interface Asked {
  doubt: Doubt;
  proven: Promise<boolean>;
  answer: (proven: boolean) => void;
}

let asked: Asked | undefined;
let served = false;
const listeners = new Set<() => void>();

function tell(next: Asked | undefined) {
  asked = next;
  for (const l of listeners) l();
}

let used = Date.now();
for (const input of ["keydown", "pointerdown", "wheel", "click"]) {
  globalThis.addEventListener?.(
    input,
    () => {
      used = Date.now();
    },
    { capture: true, passive: true },
  );
}

// unattended tells whether nobody has touched the page for a minute. What it reads then must not keep the session alive.
export const unattended = () => Date.now() - used > 60_000;

// serves remembers that somebody is signed in, so that he is asked above the page from now on.
export function serves() {
  served = true;
}

// prove asks who sits here, above the page, and returns whether he has proven it. Who comes without
// a session goes to the page that signs in.
export function prove(doubt: Doubt): Promise<boolean> {
  if (!served && doubt === "ended") {
    window.location.assign(`/signin?next=${encodeURIComponent(window.location.pathname + window.location.search)}`);
    return new Promise(() => {});
  }
  if (asked) return asked.proven;
  let answer: Asked["answer"] = () => {};
  const proven = new Promise<boolean>((resolve) => {
    answer = (yes) => {
      tell(undefined);
      resolve(yes);
    };
  });
  tell({ doubt, proven, answer });
  return proven;
}

export const useDoubt = () =>
  useSyncExternalStore(
    (listener) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    () => asked,
  );
