import { i18n } from "@lingui/core";
import { gap } from "./changes";
import { gistOf } from "./gist";
import { guestOf } from "./guest";
import { attempt } from "./idempotency";
import type { Method, Result } from "./routes";
import { prove, serves, unattended } from "./session";
import type { Api } from "./types";

// A Problem is what the node says when it does not do something (RFC 9457). Its message is whole, with the
// code that people can tell an administrator; the detail alone is for the field that it is about.
export class Problem extends Error {
  constructor(
    readonly status: number,
    readonly code: string,
    readonly detail: string,
    readonly item = "",
    readonly retryAfter = 0, // seconds
  ) {
    const foreign = i18n.locale && i18n.locale !== "en";
    super(`${foreign ? `${gistOf(code)} ` : ""}${detail} (${code})`);
  }
}

type Params = Record<string, string | number | boolean | undefined>;

function address(path: string, params: Params = {}): string {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(params)) {
    if (value !== undefined && value !== "") query.set(name, String(value));
  }
  const text = query.toString();
  return `/api/v1/${path}${text ? `?${text}` : ""}`;
}

// ask sends a request to the node that served this page. A node that is away gives a Problem of
// code "unreachable". When the session has ended, or the node wants a fresh proof, the shell asks who
// you are, and the request goes on.
export async function ask<M extends Method, Path extends string>(
  method: M,
  path: Path,
  options: {
    params?: Params;
    body?: unknown;
    seen?: string; // the token of an Item
    signal?: AbortSignal;
    heard?: (headers: Headers) => void; // of a good answer
  } = {},
): Promise<Result<M, Path>> {
  const bytes = options.body instanceof Blob; // of a file; all else is JSON
  const url = address(path, options.params);
  const sent = attempt(method, url, options.seen, options.body);
  let answer: Response;
  let text: string;
  try {
    answer = await fetch(url, {
      method,
      credentials: "same-origin",
      headers: {
        ...sent.headers,
        ...(options.body === undefined
          ? {}
          : { "Content-Type": bytes ? "application/octet-stream" : "application/json" }),
        ...(guestOf ? { "Tradepost-Site": guestOf } : {}),
        ...(method === "GET" && unattended() ? { "Tradepost-Unattended": "1" } : {}),
        ...(options.seen ? { "If-Match": `"${options.seen}"` } : {}),
      },
      body: bytes ? (options.body as Blob) : JSON.stringify(options.body),
      signal: options.signal,
    });
    text = await answer.text();
  } catch (error) {
    if (options.signal?.aborted) throw error;
    throw new Problem(0, "unreachable", "The node does not answer.");
  }
  sent.answered(answer.status, answer.headers);
  if (answer.status === 204) return undefined as Result<M, Path>;
  if (answer.ok) {
    serves();
    if (method === "GET") gap.read(answer.headers);
    options.heard?.(answer.headers);
    return (text ? JSON.parse(text) : undefined) as Result<M, Path>;
  }
  const refused = problem(answer, text);
  if (refused.code === "node_restarting") throw new Problem(0, "unreachable", "The node does not answer.");
  const doubt = answer.status === 401 ? "ended" : refused.code === "step_up_required" ? "old" : undefined;
  if (doubt && !/^session\b/.test(path) && (await prove(doubt))) return ask(method, path, options);
  throw refused;
}

export function problem(answer: Response, text: string): Problem {
  const after = Number(answer.headers.get("Retry-After") ?? 0);
  try {
    const p: Api["Problem"] = JSON.parse(text);
    return new Problem(answer.status, p.code, p.detail, p.item, after);
  } catch {
    return new Problem(answer.status, "internal", text.slice(0, 500) || answer.statusText, "", after);
  }
}

export const get = <Path extends string>(path: Path, params?: Params, signal?: AbortSignal) =>
  ask("GET", path, { params, signal });

// A Reflected is an answer with the state of the masters that it was given from.
export interface Reflected<T> {
  data: T;
  rev: number;
  asOf?: string; // absent if the node has never heard of a master
}

export async function reflected<Path extends string>(
  path: Path,
  params?: Params,
  signal?: AbortSignal,
): Promise<Reflected<Result<"GET", Path>>> {
  let at = { rev: 0, asOf: undefined as string | undefined };
  const heard = (headers: Headers) => {
    const mark = headers.get("Tradepost-Mark") ?? "";
    at = { rev: Number(mark.split(".")[1]), asOf: headers.get("Tradepost-As-Of") ?? undefined };
  };
  const data = await ask("GET", path, { params, signal, heard });
  return { data, ...at };
}

// page returns some records of an entity: filter, sort, fields, expand, limit and cursor are as in docs.
export const page = (entity: string, params: Params, signal?: AbortSignal) => get(entity, params, signal);
