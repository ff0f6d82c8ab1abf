import { type MouseEvent, useSyncExternalStore } from "react";

const root = "/portal/";
const listeners = new Set<() => void>();
const tell = () => {
  for (const l of listeners) l();
};
window.addEventListener("popstate", tell);

// usePlace returns where somebody is below /portal/, as ["orders", id].
export function usePlace(): string[] {
  const path = useSyncExternalStore(
    (listener) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    () => window.location.pathname,
  );
  return path.slice(root.length).split("/").filter(Boolean);
}

export function go(to: string) {
  window.history.pushState(null, "", root + to);
  window.scrollTo(0, 0);
  tell();
}

// leads are the properties of a link to a place in the portal.
export const leads = (to: string) => ({
  href: root + to,
  onClick: (event: MouseEvent) => {
    if (event.ctrlKey || event.metaKey || event.shiftKey || event.button !== 0) return;
    event.preventDefault();
    go(to);
  },
});
