import { type ReactNode, startTransition, useEffect, useState } from "react";

// afterPaint calls run when the next frame is on the screen, and returns how to call that off.
function afterPaint(run: () => void): () => void {
  let timer: number | undefined;
  const frame = requestAnimationFrame(() => {
    timer = window.setTimeout(run);
  });
  return () => {
    cancelAnimationFrame(frame);
    window.clearTimeout(timer);
  };
}

// Deferred draws what is costly after the frame that answers a click, in slices that a further click can
// interrupt. The router draws a page in one piece.
export function Deferred({ children, fallback }: { children: ReactNode; fallback?: ReactNode }) {
  const [due, setDue] = useState(false);
  useEffect(() => afterPaint(() => startTransition(() => setDue(true))), []);
  return due ? children : fallback;
}
