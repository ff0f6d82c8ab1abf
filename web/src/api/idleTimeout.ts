// This module fails requests once a status request is unanswered and nothing at all has arrived from the node for 15
// seconds. Browsers wait for minutes if packets are dropped. A fixed deadline would also fail a request that only waits
// behind reports or uploads for one of the browser's six connections.
import type { Middleware } from "openapi-fetch";

const idleTimeoutMs = 15_000; // three heartbeats of the change stream
let timer: ReturnType<typeof setTimeout>;
let unanswered: Request | undefined; // the latest status request

// idle aborts with the reason "idle" at the timeout, and is then replaced.
export let idle = new AbortController();

function restartTimer() {
  clearTimeout(timer);
  timer = setTimeout(() => {
    if (!unanswered) return;
    unanswered = undefined;
    idle.abort("idle");
    idle = new AbortController();
  }, idleTimeoutMs);
}

// recordContact notes that something has arrived from the node.
export const recordContact = restartTimer;

export const idleTimeout: Middleware = {
  onRequest({ request, schemaPath }) {
    if (schemaPath !== "/status") return;
    if (!unanswered) restartTimer();
    unanswered = request;
  },
  onResponse({ request }) {
    if (request === unanswered) unanswered = undefined;
  },
};
