import { useRouterState } from "@tanstack/react-router";
import { useEffect, useRef } from "react";

// PageTracker sets the document title from the page's first heading. After navigation it focuses that
// heading, so screen readers continue from there.
export function PageTracker() {
  const path = useRouterState({ select: (s) => s.resolvedLocation?.pathname });
  const isFirstPage = useRef(true);
  useEffect(() => {
    const main = document.querySelector("main");
    if (!main || !path) return;
    let focusHandled = isFirstPage.current;
    let lastTitle = "";
    const previousFocus = document.activeElement;
    isFirstPage.current = false;
    const update = () => {
      const heading = main.querySelector("h1");
      if (!heading?.textContent) return;
      const title = heading.textContent;
      if (title !== lastTitle) {
        lastTitle = title;
        document.title = `${title} · Tradepost`;
      }
      if (focusHandled) return;
      focusHandled = true;
      const focused = document.activeElement;
      const inDialog = focused !== previousFocus && focused?.closest("[role=dialog], [role=menu]"); // the user opened a dialog or menu while the page was loading
      if (inDialog || main.contains(focused)) return;
      heading.tabIndex = -1;
      heading.focus({ preventScroll: true });
    };
    update();
    const observer = new MutationObserver(update);
    observer.observe(main, { childList: true, subtree: true, characterData: true });
    return () => observer.disconnect();
  }, [path]);
  return null;
}
