import { unreachable } from "./client";

const idleTimeoutMs = 15_000; // three heartbeats of the change stream
const timerResets = new Set<() => void>();

// recordContact notes that something has arrived from the node.
export function recordContact() {
  for (const reset of timerResets) reset();
}

// withIdleTimeout fails a request as unreachable once nothing at all has arrived from the node for 15 seconds.
// Browsers wait for minutes if packets are dropped. A fixed deadline would also fail a request that only waits behind
// reports or uploads for one of the browser's six connections.
export function withIdleTimeout<T>(signal: AbortSignal, send: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const controller = new AbortController();
  let timer: ReturnType<typeof setTimeout>;
  const reset = () => {
    clearTimeout(timer);
    timer = setTimeout(() => controller.abort(), idleTimeoutMs);
  };
  reset();
  timerResets.add(reset);
  signal.addEventListener("abort", () => controller.abort());
  return send(controller.signal)
    .catch((error) => {
      throw controller.signal.aborted && !signal.aborted ? unreachable() : error;
    })
    .finally(() => {
      clearTimeout(timer);
      timerResets.delete(reset);
    });
}
