// This module assigns idempotency keys to the writes of the app and the portal. See docs/api/README.md.
import type { Middleware } from "openapi-fetch";

// A write repeated after this many milliseconds counts as a new write.
const retryWindowMs = 15 * 60_000;

// pendingWrites maps each serialized write request whose outcome is unknown to its idempotency key.
const pendingWrites = new Map<string, { key: string; sentAt: number }>();

// randomKey avoids crypto.randomUUID, which is missing on pages that are served without TLS.
const randomKey = () =>
  Array.from(crypto.getRandomValues(new Uint8Array(16)), (b) => b.toString(16).padStart(2, "0")).join("");

interface Attempt {
  headers: Record<string, string>;
  // recordResponse forgets the idempotency key if the response shows the outcome of the write. Call it only
  // after the response body has been read.
  recordResponse(status: number, headers?: Headers): void;
}

// idempotency is the middleware of one attempt to send a request with the given body.
export function idempotency(body: unknown): Middleware {
  let attempt: Attempt;
  return {
    onRequest({ request: { method, url, headers } }) {
      attempt = startAttempt(method, url, headers.get("If-Match"), body);
      for (const [name, value] of Object.entries(attempt.headers)) headers.set(name, value);
    },
    onResponse: ({ response }) => attempt.recordResponse(response.status, response.headers),
  };
}

// startAttempt returns the idempotency headers for a request, which is identified by method and
// requestParts. A write that repeats one with an unknown outcome reuses its key, whether the code retries
// it or the user clicks Save again.
export function startAttempt(method: string, ...requestParts: unknown[]): Attempt {
  if (method === "GET" || method === "PUT") return { headers: {}, recordResponse() {} };
  const now = Date.now();
  for (const [request, { sentAt }] of pendingWrites) if (now - sentAt > retryWindowMs) pendingWrites.delete(request);
  const request = JSON.stringify([method, ...requestParts]);
  const previous = pendingWrites.get(request);
  const key = previous?.key ?? randomKey();
  pendingWrites.set(request, { key, sentAt: now });
  return {
    headers: { "Idempotency-Key": `"${key}"` },
    recordResponse(status, headers) {
      // These rejections say nothing about the outcome of an earlier attempt.
      const inconclusive = [401, 403, 429].includes(status) || headers?.has("Retry-After");
      if (status >= 500 || (previous && inconclusive)) return;
      pendingWrites.delete(request);
      // Once an edit is saved, forget the keys of earlier writes. If a user sets A, then B, then A again, the
      // second A is a new write and not a retry.
      if (!headers?.has("Tradepost-Saved")) return;
      for (const [other, { sentAt }] of pendingWrites) if (sentAt < now) pendingWrites.delete(other);
    },
  };
}
