import { useState } from "react";

const prefix = "tradepost.portal.";

// useKept is a text that is still there after a reload, or when somebody had to sign in again.
export function useKept(name: string): [string, (text: string) => void] {
  const key = prefix + name;
  const [text, set] = useState(() => sessionStorage.getItem(key) ?? "");
  return [
    text,
    (next) => {
      set(next);
      if (next) sessionStorage.setItem(key, next);
      else sessionStorage.removeItem(key);
    },
  ];
}

// forgetKept leaves nothing of what a customer has typed to who uses this browser next.
export function forgetKept(): void {
  for (const key of Object.keys(sessionStorage)) if (key.startsWith(prefix)) sessionStorage.removeItem(key);
}
