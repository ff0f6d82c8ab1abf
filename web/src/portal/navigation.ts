import { type MouseEvent, useSyncExternalStore } from "react";

const basePath = "/portal/";
const listeners = new Set<() => void>();
const notify = () => {
  for (const l of listeners) l();
};
window.addEventListener("popstate", notify);

// usePath returns the path segments after /portal/, such as ["orders", id].
export function usePath(): string[] {
  const path = useSyncExternalStore(
    (listener) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    () => window.location.pathname,
  );
  return path.slice(basePath.length).split("/").filter(Boolean);
}

export function navigate(to: string) {
  window.history.pushState(null, "", basePath + to);
  window.scrollTo(0, 0);
  notify();
}

// linkProps returns the props of a link to a portal page.
export const linkProps = (to: string) => ({
  href: basePath + to,
  onClick: (event: MouseEvent) => {
    if (event.ctrlKey || event.metaKey || event.shiftKey || event.button !== 0) return;
    event.preventDefault();
    navigate(to);
  },
});
