import { type ReactNode, startTransition, useEffect, useState } from "react";

// afterPaint calls run after the next frame is painted, and returns a cancel function.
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

// Deferred renders expensive children after the frame that responds to a click, in a transition that
// another click can interrupt. The router would otherwise render the whole page synchronously.
export function Deferred({ children, fallback }: { children: ReactNode; fallback?: ReactNode }) {
  const [ready, setReady] = useState(false);
  useEffect(() => afterPaint(() => startTransition(() => setReady(true))), []);
  return ready ? children : fallback;
}
