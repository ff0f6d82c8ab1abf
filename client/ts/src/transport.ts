import { setTimeout } from "node:timers/promises";
import { hasCode, TradepostError } from "./error.js";
import type { Schemas } from "./types.js";

const MAX_RETRIES = 3;
const MIN_RETRY_DELAY_MS = 50;
const MAX_RETRY_DELAY_MS = 1000;

/** One API call. Undefined parameters and headers are omitted. Every method but GET must honor idempotency keys. */
export interface Call {
  method: "GET" | "POST" | "PATCH" | "DELETE";
  /** The segments after /api/v1, unescaped. */
  path: string[];
  query?: Record<string, string | number | string[] | undefined>;
  headers?: Record<string, string | undefined>;
  body?: string;
  idempotencyKey?: string;
  signal?: AbortSignal;
  timeoutMs?: number;
}

export interface Reply<T> {
  body: T;
  headers: Headers;
}

/** Waits before a retry; attempt counts from 0. Returns early if the signal aborts. */
export async function backOff(attempt: number, signal?: AbortSignal): Promise<void> {
  const delay = Math.min(MIN_RETRY_DELAY_MS * 2 ** attempt, MAX_RETRY_DELAY_MS);
  await setTimeout(delay, undefined, { signal }).catch(() => {});
}

/** Sends calls to a given node. */
export class Transport {
  readonly #headers: Record<string, string>; // a # field, so that logging a client does not print its token

  constructor(
    headers: Record<string, string>,
    private readonly fetch: (request: Request) => Promise<Response>,
    private readonly timeoutMs: number,
  ) {
    this.#headers = headers;
  }

  /** Sends a call to the node at url. A write whose response is lost is retried there with the same key. */
  async send<T>(url: string, call: Call): Promise<Reply<T>> {
    if (call.method === "GET") return this.sendOnce(url, call);
    const key = JSON.stringify(call.idempotencyKey ?? crypto.randomUUID());
    const keyed = { ...call, headers: { ...call.headers, "Idempotency-Key": key } };
    let lost: unknown;
    for (let attempt = 0; ; attempt++) {
      try {
        return await this.sendOnce(url, keyed);
      } catch (error) {
        if (hasCode(error, "outcome_unknown")) lost = error;
        if (!lost || isAboutTheEdit(error)) throw error;
        if (attempt === MAX_RETRIES) throw lost;
      }
      await backOff(attempt, call.signal);
    }
  }

  private async sendOnce<T>(url: string, call: Call): Promise<Reply<T>> {
    call.signal?.throwIfAborted();
    // In Node.js 20, AbortSignal.any can lose a timeout signal to garbage collection.
    const controller = new AbortController();
    const request = this.newRequest(url, call, controller.signal);
    const abort = () => controller.abort();
    const timer = globalThis.setTimeout(abort, call.timeoutMs ?? this.timeoutMs);
    call.signal?.addEventListener("abort", abort);
    let problem: Schemas["Problem"];
    try {
      const response = await this.fetch(request);
      const body = await response.json();
      if (response.ok) return { body: body as T, headers: response.headers };
      problem = body as Schemas["Problem"];
      if (!problem.code || !problem.detail) throw new Error(`status ${response.status} is not from a Tradepost node`);
    } catch (cause) {
      if (call.method !== "GET" && !failedToConnect(cause)) {
        const message = `the edit was sent to ${url} but no response arrived; check whether that node saved it before you retry`;
        throw new TradepostError("outcome_unknown", message, url, undefined, { cause });
      }
      call.signal?.throwIfAborted();
      const message = `no Tradepost node responded at ${url}; check the address and that the node is running`;
      throw new TradepostError("unavailable", message, url, undefined, { cause });
    } finally {
      clearTimeout(timer);
      call.signal?.removeEventListener("abort", abort);
    }
    throw new TradepostError(problem.code, [problem.item, problem.detail].filter(Boolean).join(": "), url, problem);
  }

  private newRequest(url: string, { method, path, query = {}, headers, body }: Call, signal: AbortSignal): Request {
    // URL parsing would remove these segments, and the call would reach another route.
    if (path.some((segment) => ["", ".", ".."].includes(segment))) {
      throw new TradepostError("invalid", `"${path.join("/")}" lacks a valid entity name or record ID`, url);
    }
    return new Request(
      `${url}/api/v1/${path.map(encodeURIComponent).join("/")}?${new URLSearchParams(defined(query))}`,
      {
        method,
        headers: defined({ ...this.#headers, ...headers, "Content-Type": body && "application/json" }),
        body,
        signal,
        redirect: "error",
      },
    );
  }
}

/** Returns the entries that have a value, as strings. Lists are joined with commas. */
function defined(values: Record<string, unknown>): [string, string][] {
  return Object.entries(values)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => [name, String(value)]);
}

/** Reports whether fetch failed before it sent anything. */
function failedToConnect(error: unknown): boolean {
  const { code = "" } = (error as { cause?: { code?: string } }).cause ?? {};
  return ["ECONNREFUSED", "ENOTFOUND", "EAI_AGAIN", "UND_ERR_CONNECT_TIMEOUT"].includes(code);
}

/** Reports whether a retry's error also holds for the first attempt. An error about the node or the caller does not. */
function isAboutTheEdit(error: unknown): boolean {
  if (!(error instanceof TradepostError) || !error.problem) return false;
  if (hasCode(error, "idempotency_key_in_use")) return false;
  return Boolean(error.problem.outcome) || [400, 404, 409, 410, 413, 422].includes(error.problem.status ?? 0);
}
