import { useRouterState } from "@tanstack/react-router";
import { useEffect, useRef } from "react";
import { visit } from "./recent";

// Arrival gives each page its title, which is that of its first heading, and leads who has come to it
// by a link to that heading, so that a screen reader goes on there. It remembers which records were seen.
export function Arrival({ actor }: { actor: string }) {
  const path = useRouterState({ select: (s) => s.resolvedLocation?.pathname });
  const first = useRef(true);
  useEffect(() => {
    const main = document.querySelector("main");
    if (!main || !path) return;
    let arrived = first.current;
    let shown = "";
    const left = document.activeElement;
    first.current = false;
    const look = () => {
      const heading = main.querySelector("h1");
      if (!heading?.textContent) return;
      const title = heading.textContent;
      if (title !== shown) {
        shown = title;
        document.title = `${title} · Tradepost`;
        const [, entity, id] = path.replace(/^\/app/, "").split("/");
        if (actor && entity && id && id !== "new") visit(actor, { entity, id, title });
      }
      if (arrived) return;
      arrived = true;
      const at = document.activeElement;
      const opened = at !== left && at?.closest("[role=dialog], [role=menu]"); // while the page was on its way
      if (opened || main.contains(at)) return;
      heading.tabIndex = -1;
      heading.focus({ preventScroll: true });
    };
    look();
    const observer = new MutationObserver(look);
    observer.observe(main, { childList: true, subtree: true, characterData: true });
    return () => observer.disconnect();
  }, [path, actor]);
  return null;
}
