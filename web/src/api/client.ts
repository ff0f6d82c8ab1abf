import { gapDetector } from "./changes";
import { errorText, loadErrorTexts } from "./errorText";
import { startAttempt } from "./idempotency";
import { isUnattended, markSignedIn, reauthenticator } from "./reauth";
import { roamingSite } from "./roaming";
import type { Method, Result } from "./routes";
import { dropRefusedTimeZone, timeZoneHeaders } from "./timeZone";
import type { Api } from "./types";

// A Problem is an API error (RFC 9457). Its message includes the error code, which users can quote to an
// administrator. Use text for an error shown next to a field. Both are in the user's language, and detail is in English.
export class Problem extends Error {
  constructor(
    readonly status: number,
    readonly code: string,
    readonly detail: string,
    readonly item = "",
    readonly retryAfter = 0, // seconds
  ) {
    super(`${errorText(code, detail)} (${code})`);
  }

  get text(): string {
    return errorText(this.code, this.detail);
  }
}

type Params = Record<string, string | number | boolean | undefined>;

function apiUrl(path: string, params: Params = {}): string {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(params)) {
    if (value !== undefined && value !== "") query.set(name, String(value));
  }
  const text = query.toString();
  return `/api/v1/${path}${text ? `?${text}` : ""}`;
}

// callApi sends a request to the node that served this page. If the node is down, it throws a Problem with
// code "unreachable". If the session has expired or step-up authentication is required, the shell prompts
// the user and the request is retried.
export async function callApi<M extends Method, Path extends string>(
  method: M,
  path: Path,
  options: {
    params?: Params;
    body?: unknown;
    etag?: string; // the record's ETag, sent as If-Match
    signal?: AbortSignal;
    onHeaders?: (headers: Headers) => void; // called on success only
  } = {},
): Promise<Result<M, Path>> {
  const isBlob = options.body instanceof Blob; // file content; any other body is JSON
  const url = apiUrl(path, options.params);
  const attempt = startAttempt(method, url, options.etag, options.body);
  const reauthenticate = reauthenticator();
  let response: Response;
  let text: string;
  try {
    response = await fetch(url, {
      method,
      credentials: "same-origin",
      headers: {
        ...attempt.headers,
        ...timeZoneHeaders(),
        ...(options.body === undefined
          ? {}
          : { "Content-Type": isBlob ? "application/octet-stream" : "application/json" }),
        ...(roamingSite ? { "Tradepost-Site": roamingSite } : {}),
        ...(method === "GET" && isUnattended() ? { "Tradepost-Unattended": "1" } : {}),
        ...(options.etag ? { "If-Match": `"${options.etag}"` } : {}),
      },
      body: isBlob ? (options.body as Blob) : JSON.stringify(options.body),
      signal: options.signal,
    });
    text = await response.text();
  } catch (error) {
    if (options.signal?.aborted) throw error;
    throw new Problem(0, "unreachable", "The server is not responding.");
  }
  attempt.recordResponse(response.status, response.headers);
  if (response.status === 204) return undefined as Result<M, Path>;
  if (response.ok) {
    markSignedIn();
    if (method === "GET") gapDetector.recordResponse(response.headers);
    options.onHeaders?.(response.headers);
    return (text ? JSON.parse(text) : undefined) as Result<M, Path>;
  }
  await loadErrorTexts();
  const apiError = parseProblem(response, text);
  if (apiError.code === "node_restarting") throw new Problem(0, "unreachable", "The server is not responding.");
  if (dropRefusedTimeZone(apiError)) return callApi(method, path, options);
  const reason = response.status === 401 ? "ended" : apiError.code === "step_up_required" ? "stepUp" : undefined;
  if (reason && !/^session\b/.test(path) && (await reauthenticate(reason))) return callApi(method, path, options);
  throw apiError;
}

export function parseProblem(response: Response, text: string): Problem {
  const retryAfter = Number(response.headers.get("Retry-After") ?? 0);
  try {
    const p: Api["Problem"] = JSON.parse(text);
    return new Problem(response.status, p.code, p.detail, p.item, retryAfter);
  } catch {
    return new Problem(response.status, "internal", text.slice(0, 500) || response.statusText, "", retryAfter);
  }
}

export const get = <Path extends string>(path: Path, params?: Params, signal?: AbortSignal) =>
  callApi("GET", path, { params, signal });

// WithRevision is a response with the cluster revision that it reflects.
export interface WithRevision<T> {
  data: T;
  rev: number;
  asOf?: string; // absent if the node has never reached a master
}

export async function getWithRevision<Path extends string>(
  path: Path,
  params?: Params,
  signal?: AbortSignal,
): Promise<WithRevision<Result<"GET", Path>>> {
  let revision = { rev: 0, asOf: undefined as string | undefined };
  const onHeaders = (headers: Headers) => {
    const token = headers.get("Tradepost-Session-Token") ?? "";
    revision = { rev: Number(token.split(".")[1]), asOf: headers.get("Tradepost-As-Of") ?? undefined };
  };
  const data = await callApi("GET", path, { params, signal, onHeaders });
  return { data, ...revision };
}

const defaultPageSize = 50;

// fetchPage returns one page of an entity's records. Parameters include filter, sort, fields, expand,
// limit and cursor. If the server ends the page early because of long texts, it fetches the rest.
export async function fetchPage(entity: string, params: Params, signal?: AbortSignal) {
  const page = await get(entity, params, signal);
  const limit = Number(params.limit ?? defaultPageSize);
  while (page.next && page.items.length < limit) {
    const remainder = { offset: undefined, cursor: page.next, limit: limit - page.items.length };
    const rest = await get(entity, { ...params, ...remainder }, signal);
    page.items.push(...rest.items);
    page.next = rest.next;
  }
  return page;
}
