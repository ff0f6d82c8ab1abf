import { useState } from "react";

const prefix = "tradepost.portal.";

// useDraftText is like useState for a text, but keeps it in session storage, so that it survives a reload
// or an expired session.
export function useDraftText(name: string): [string, (text: string) => void] {
  const key = prefix + name;
  const [text, setText] = useState(() => sessionStorage.getItem(key) ?? "");
  return [
    text,
    (next) => {
      setText(next);
      if (next) sessionStorage.setItem(key, next);
      else sessionStorage.removeItem(key);
    },
  ];
}

// clearDrafts deletes the customer's drafts so that the next user of this browser cannot see them.
export function clearDrafts(): void {
  for (const key of Object.keys(sessionStorage)) if (key.startsWith(prefix)) sessionStorage.removeItem(key);
}
