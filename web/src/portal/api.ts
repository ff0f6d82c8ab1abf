import { i18n } from "@lingui/core";
import type { Middleware } from "openapi-fetch";
import { useEffect, useState, useSyncExternalStore } from "react";
import { gapDetector, listenForChanges } from "../api/changes";
import { createApi, type Operations, type Options } from "../api/request";

// A PortalError is an error returned by the portal API.
export class PortalError extends Error {
  constructor(
    readonly status: number,
    readonly code: string,
    detail: string,
    readonly item = "",
  ) {
    super(detail);
  }
}

export type { Item } from "../api/types";

let generation = 0; // incremented to make every useFetch refetch
let isStale = false; // a request has failed for a reason that may pass
const listeners = new Set<() => void>();

// refetchAll refetches all displayed data.
export function refetchAll() {
  generation++;
  isStale = false;
  for (const l of listeners) l();
}

const subscribe = (listener: () => void) => {
  listeners.add(listener);
  return () => listeners.delete(listener);
};

let sessionEndCallback = () => {};

// onSessionEnd sets the callback for when the session has expired.
export function onSessionEnd(callback: () => void) {
  sessionEndCallback = callback;
}

const responses: Middleware = {
  async onResponse({ request, response, schemaPath }) {
    if (request.method === "GET") gapDetector.recordResponse(response.headers);
    if (response.ok) return;
    const text = await response.text();
    const problem = text.startsWith("{") ? JSON.parse(text) : {};
    if (response.status === 401 && schemaPath !== "/session") sessionEndCallback();
    throw new PortalError(response.status, problem.code ?? "internal", problem.detail ?? "", problem.item);
  },
};

// api sends requests to the portal API. It throws a PortalError.
export const api = createApi("/portal/api/v1", {
  unreachable: () => new PortalError(0, "unreachable", ""),
  middleware: () => [responses],
});

// useFetch sends the request that key identifies, and repeats it after each change. It keeps the previous data while
// refetching.
function useFetch<T>(key: string, request: () => Promise<T>): { data?: T; failure?: PortalError } {
  const currentGeneration = useSyncExternalStore(subscribe, () => generation);
  const [state, setState] = useState<{ key: string; data?: T; failure?: PortalError }>({ key });
  // biome-ignore lint/correctness/useExhaustiveDependencies: only a new key or generation triggers the refetch
  useEffect(() => {
    let active = true;
    request().then(
      (data) => active && setState({ key, data }),
      (failure: PortalError) => {
        if (!active) return;
        isStale ||= failure.status === 0 || failure.status === 429 || failure.status >= 500;
        setState((old) => (old.key === key ? { ...old, failure } : { key, failure }));
      },
    );
    return () => {
      active = false;
    };
  }, [key, currentGeneration]);
  return state.key === key ? state : {};
}

export type ListQuery = Options<Operations<"/portal/api/v1", "get">["/{entity}"]>["query"];

const maxPageSize = 1000; // of one response

// fetchRecords returns the first query.limit records, or all of them if there is no limit.
async function fetchRecords(entity: string, query: ListQuery) {
  const wanted = query?.limit ?? Infinity;
  const fetchPage = (missing: number, cursor?: string) =>
    api.get("/{entity}", { path: { entity }, query: { ...query, cursor, limit: Math.min(missing, maxPageSize) } });
  const list = await fetchPage(wanted);
  while (list.next && list.items.length < wanted) {
    const rest = await fetchPage(wanted - list.items.length, list.next);
    list.items.push(...rest.items);
    list.next = rest.next;
  }
  return list;
}

export const useRecords = (entity: string, query: ListQuery) =>
  useFetch(JSON.stringify([entity, query]), () => fetchRecords(entity, query));

export const useRecord = (entity: string, id: string) =>
  useFetch(`${entity}/${id}`, () => api.get("/{entity}/{id}", { path: { entity, id } }));

export const useConversation = (id: string) =>
  useFetch(`conversation/${id}`, () => api.get("/case/{id}/conversation", { path: { id } }));

// watchChanges refetches data on each change event, and on the next heartbeat after a request has failed, until the
// returned function is called.
export function watchChanges(): () => void {
  const controller = new AbortController();
  listenForChanges("/portal/api/v1/changes", controller.signal, (event) => {
    if (typeof event === "object" && "since" in event) gapDetector.watch(event.since, refetchAll);
    else if (event !== "heartbeat" || isStale) refetchAll();
  });
  return () => controller.abort();
}

// errorMessage returns a localized message, followed by the error code, which the customer can quote to
// support.
export const errorMessage = (failure: PortalError): string => `${describeError(failure)} (${failure.code})`;

function describeError(failure: PortalError): string {
  switch (failure.code) {
    case "unreachable":
      return i18n.t("No connection. Your input has been kept. Try again in a moment.");
    case "too_many_attempts":
      return i18n.t("Too many attempts. Wait a minute and try again.");
    case "unauthorized":
      return failure.item === "link"
        ? i18n.t("This link has expired or was already used. Request a new one.")
        : i18n.t("Incorrect email or password.");
    case "auth/password_weak":
      return i18n.t("This password is too easy to guess. Try three or four unrelated words.");
    case "step_up_required":
      return i18n.t("To set a password, sign out and then sign in with a new link.");
    case "file_quota_exceeded":
      return i18n.t("You cannot upload more files. Send them by email.");
    case "not_found":
      return i18n.t("Page not found.");
    case "lease_expired":
    case "lease_locked":
      return i18n.t("The service is temporarily unavailable. Try again later.");
  }
  return i18n.t("Something went wrong: {detail}", { detail: failure.message || `HTTP ${failure.status}` });
}
