import { useState } from "react";

// useKept is a text that is still there after a reload, or when somebody had to sign in again.
export function useKept(name: string): [string, (text: string) => void] {
  const key = `tradepost.portal.${name}`;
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
