// Idempotency keys of the app and the portal: see docs/idempotency.md.

// A write that is repeated later than this is taken for a new one.
const retryWindow = 15 * 60_000;

// The keys of writes whose outcome is unknown, by request.
const unanswered = new Map<string, { key: string; at: number }>();

// crypto.randomUUID is missing on pages that are served without TLS.
const randomKey = () =>
  Array.from(crypto.getRandomValues(new Uint8Array(16)), (b) => b.toString(16).padStart(2, "0")).join("");

export interface Attempt {
  headers: Record<string, string>;
  // answered takes the response once its body has been read.
  answered(status: number, headers?: Headers): void;
}

// attempt begins a request that the parts identify. A write that repeats one whose outcome is unknown
// gets the same key, whether the code retries it or the user presses Save again.
export function attempt(method: string, ...parts: unknown[]): Attempt {
  if (method === "GET" || method === "PUT") return { headers: {}, answered() {} };
  const now = Date.now();
  for (const [request, { at }] of unanswered) if (now - at > retryWindow) unanswered.delete(request);
  const request = JSON.stringify([method, ...parts]);
  const earlier = unanswered.get(request);
  const key = earlier?.key ?? randomKey();
  unanswered.set(request, { key, at: now });
  return {
    headers: { "Idempotency-Key": `"${key}"` },
    answered(status, headers) {
      // These refusals say nothing about an earlier attempt.
      const deferred = [401, 403, 429].includes(status) || headers?.has("Retry-After");
      if (status >= 500 || (earlier && deferred)) return;
      unanswered.delete(request);
      // After a later edit, the same request is meant anew: set A, set B, set A again.
      if (!headers?.has("Tradepost-Saved")) return;
      for (const [other, { at }] of unanswered) if (at < now) unanswered.delete(other);
    },
  };
}
