import { i18n } from "@lingui/core";
import { useEffect, useState, useSyncExternalStore } from "react";
import { gapDetector, listenForChanges } from "../api/changes";
import { startAttempt } from "../api/idempotency";
import type { Method, Result } from "../api/routes";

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
const listeners = new Set<() => void>();

// refetchAll refetches all displayed data.
export function refetchAll() {
  generation++;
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

type PortalResult<M extends Method, Path extends string> = Result<M, Path, "/portal/api/v1/">;

export async function callApi<M extends Method, Path extends string>(
  method: M,
  path: Path,
  body?: unknown,
): Promise<PortalResult<M, Path>> {
  const attempt = startAttempt(method, path, body);
  let response: Response;
  let text: string;
  try {
    response = await fetch(`/portal/api/v1/${path}`, {
      method,
      headers: { ...attempt.headers, ...(body === undefined ? {} : { "Content-Type": "application/json" }) },
      body: body === undefined ? undefined : JSON.stringify(body),
    });
    text = await response.text();
  } catch {
    throw new PortalError(0, "unreachable", "");
  }
  attempt.recordResponse(response.status, response.headers);
  if (method === "GET") gapDetector.recordResponse(response.headers);
  if (response.ok) return (text ? JSON.parse(text) : undefined) as PortalResult<M, Path>;
  const problem = text.startsWith("{") ? JSON.parse(text) : {};
  if (response.status === 401 && path !== "session") sessionEndCallback();
  throw new PortalError(response.status, problem.code ?? "internal", problem.detail ?? "", problem.item);
}

// useFetch fetches a path and refetches it after each change. It keeps the previous data while refetching.
export function useFetch<Path extends string>(path: Path): { data?: PortalResult<"GET", Path>; failure?: PortalError } {
  const currentGeneration = useSyncExternalStore(subscribe, () => generation);
  const [state, setState] = useState<{ path: string; data?: PortalResult<"GET", Path>; failure?: PortalError }>({
    path,
  });
  // biome-ignore lint/correctness/useExhaustiveDependencies: a new generation triggers the refetch
  useEffect(() => {
    let active = true;
    callApi("GET", path).then(
      (data) => active && setState({ path, data }),
      (failure: PortalError) =>
        active && setState((old) => (old.path === path ? { ...old, failure } : { path, failure })),
    );
    return () => {
      active = false;
    };
  }, [path, currentGeneration]);
  return state.path === path ? state : {};
}

// listPath returns the path that lists an entity's records with the given query parameters.
export const listPath = (entity: string, params: Record<string, string | number>): `${string}?${string}` =>
  `${entity}?${new URLSearchParams(Object.entries(params).map(([k, v]) => [k, `${v}`]))}`;

// watchChanges refetches data on each change event until the returned function is called.
export function watchChanges(): () => void {
  const controller = new AbortController();
  listenForChanges("/portal/api/v1/changes", controller.signal, (event) =>
    event !== "missed" && "since" in event ? gapDetector.watch(event.since, refetchAll) : refetchAll(),
  );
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
    case "not_found":
      return i18n.t("Page not found.");
    case "lease_expired":
    case "lease_locked":
      return i18n.t("The service is temporarily unavailable. Try again later.");
  }
  return i18n.t("Something went wrong: {detail}", { detail: failure.message || `HTTP ${failure.status}` });
}
