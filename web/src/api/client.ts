import type { Middleware } from "openapi-fetch";
import { clock, gapDetector } from "./changes";
import { errorText, loadErrorTexts } from "./errorText";
import { idleTimeout } from "./idleTimeout";
import { isUnattended, markSignedIn, reauthenticator } from "./reauth";
import { createApi, type JsonResponse, type Operations, type Options } from "./request";
import { roamingSite } from "./roaming";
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

export const unreachable = () => new Problem(0, "unreachable", "The server is not responding.");

// sessionState tells the node about the user's time zone, site and activity, and records what a success shows.
const sessionState: Middleware = {
  onRequest({ request: { method, headers } }) {
    for (const [name, value] of Object.entries(timeZoneHeaders())) headers.set(name, value);
    if (roamingSite) headers.set("Tradepost-Site", roamingSite);
    if (method === "GET" && isUnattended()) headers.set("Tradepost-Unattended", "1");
  },
  onResponse({ request, response }) {
    if (response.headers.has("Tradepost-Saved")) clock.ownEdit = ++clock.now;
    if (!response.ok || response.status === 204) return;
    markSignedIn();
    if (request.method === "GET") gapDetector.recordResponse(response.headers);
  },
};

// recovery resends a request after the user has authenticated again, or without a time zone that the node refused.
// It throws any other error response as a Problem.
function recovery(resend: () => Promise<Response>): Middleware {
  const reauthenticate = reauthenticator();
  return {
    async onResponse({ response, schemaPath }) {
      if (response.ok) return;
      await loadErrorTexts();
      const problem = parseProblem(response, await response.text());
      if (problem.code === "node_restarting") throw unreachable();
      if (dropRefusedTimeZone(problem)) return resend();
      const reason = response.status === 401 ? "ended" : problem.code === "step_up_required" ? "stepUp" : undefined;
      if (reason && !/^\/session\b/.test(schemaPath) && (await reauthenticate(reason))) return resend();
      throw problem;
    },
  };
}

// api sends requests to the node that served this page. If the node is down, it throws a Problem with code
// "unreachable".
export const api = createApi("/api/v1", {
  unreachable,
  middleware: (resend) => [recovery(resend), sessionState, idleTimeout],
});

// Reads maps the paths of the GET routes to their operations.
export type Reads = Operations<"/api/v1", "get">;

// Query is the query parameters of a GET route.
export type Query<Path extends keyof Reads> = NonNullable<Reads[Path]["parameters"]["query"]>;

type Posts = Operations<"/api/v1", "post">;

// PostBody is the body of a POST route.
export type PostBody<Path extends keyof Posts> = Options<Posts[Path]>["body"];

// ifMatch returns the header that names the record version that the user saw, if there is one.
export const ifMatch = (etag?: string) => (etag ? { "If-Match": `"${etag}"` } : {});

export function parseProblem(response: Response, text: string): Problem {
  const retryAfter = Number(response.headers.get("Retry-After") ?? 0);
  try {
    const p: Api["Problem"] = JSON.parse(text);
    return new Problem(response.status, p.code, p.detail, p.item, retryAfter);
  } catch {
    return new Problem(response.status, "internal", text.slice(0, 500) || response.statusText, "", retryAfter);
  }
}

// WithRevision is a response with the cluster revision that it reflects.
export interface WithRevision<T> {
  data: T;
  rev: number;
  asOf?: string; // absent if the node has never reached a master
}

export async function withRevision<T>(response: JsonResponse<T>): Promise<WithRevision<T>> {
  const [, rev] = response.headers.get("Tradepost-Session-Token")?.split(".") ?? [];
  return { data: await response.json(), rev: Number(rev), asOf: response.headers.get("Tradepost-As-Of") ?? undefined };
}

const defaultPageSize = 50;

// fetchPage returns one page of an entity's records. Parameters include filter, sort, fields, expand,
// limit and cursor. If the server ends the page early because of long texts, it fetches the rest.
export async function fetchPage(entity: string, query: Query<"/{entity}">, signal?: AbortSignal) {
  const page = await api.get("/{entity}", { path: { entity }, query, signal });
  const limit = query.limit ?? defaultPageSize;
  while (page.next && page.items.length < limit) {
    const remainder = { offset: undefined, cursor: page.next, limit: limit - page.items.length };
    const rest = await api.get("/{entity}", { path: { entity }, query: { ...query, ...remainder }, signal });
    page.items.push(...rest.items);
    page.next = rest.next;
  }
  return page;
}
