import { i18n } from "@lingui/core";
import { useEffect, useState, useSyncExternalStore } from "react";
import { gap, listen } from "../api/changes";
import { attempt } from "../api/idempotency";
import type { Method, Result } from "../api/routes";

// A Fault is what the node says when it does not do something.
export class Fault extends Error {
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

let turn = 0; // rises when something has changed
const listeners = new Set<() => void>();

// changed has all that is shown asked for again.
export function changed() {
  turn++;
  for (const l of listeners) l();
}

const subscribe = (listener: () => void) => {
  listeners.add(listener);
  return () => listeners.delete(listener);
};

let ended = () => {};

// onEnd says what happens when the node does not know any more who asks.
export function onEnd(then: () => void) {
  ended = then;
}

type Answer<M extends Method, Path extends string> = Result<M, Path, "/portal/api/v1/">;

export async function ask<M extends Method, Path extends string>(
  method: M,
  path: Path,
  body?: unknown,
): Promise<Answer<M, Path>> {
  const sent = attempt(method, path, body);
  let answer: Response;
  let text: string;
  try {
    answer = await fetch(`/portal/api/v1/${path}`, {
      method,
      headers: { ...sent.headers, ...(body === undefined ? {} : { "Content-Type": "application/json" }) },
      body: body === undefined ? undefined : JSON.stringify(body),
    });
    text = await answer.text();
  } catch {
    throw new Fault(0, "unreachable", "");
  }
  sent.answered(answer.status, answer.headers);
  if (method === "GET") gap.read(answer.headers);
  if (answer.ok) return (text ? JSON.parse(text) : undefined) as Answer<M, Path>;
  const said = text.startsWith("{") ? JSON.parse(text) : {};
  if (answer.status === 401 && path !== "session") ended();
  throw new Fault(answer.status, said.code ?? "internal", said.detail ?? "", said.item);
}

// useAsk asks for something, and again when it has changed. What was shown stays until the new is there.
export function useAsk<Path extends string>(path: Path): { data?: Answer<"GET", Path>; fault?: Fault } {
  const now = useSyncExternalStore(subscribe, () => turn);
  const [got, set] = useState<{ of: string; data?: Answer<"GET", Path>; fault?: Fault }>({ of: path });
  // biome-ignore lint/correctness/useExhaustiveDependencies: the turn is why it is asked again
  useEffect(() => {
    let wanted = true;
    ask("GET", path).then(
      (data) => wanted && set({ of: path, data }),
      (fault: Fault) => wanted && set((old) => (old.of === path ? { ...old, fault } : { of: path, fault })),
    );
    return () => {
      wanted = false;
    };
  }, [path, now]);
  return got.of === path ? got : {};
}

// listing is the path of the records of an entity for which the filter holds.
export const listing = (entity: string, more: Record<string, string | number>): `${string}?${string}` =>
  `${entity}?${new URLSearchParams(Object.entries(more).map(([k, v]) => [k, `${v}`]))}`;

// follow tells of changes until it is called off.
export function follow(): () => void {
  const stopped = new AbortController();
  listen("/portal/api/v1/changes", stopped.signal, (news) =>
    news !== "missed" && "since" in news ? gap.watch(news.since, changed) : changed(),
  );
  return () => stopped.abort();
}

// plain says in the reader's language what has gone wrong, with the code to tell who helps.
export const plain = (fault: Fault): string => `${sentenceOf(fault)} (${fault.code})`;

function sentenceOf(fault: Fault): string {
  switch (fault.code) {
    case "unreachable":
      return i18n.t("There is no connection. What you have typed is kept: try again in a moment.");
    case "too_many_attempts":
      return i18n.t("That was too often. Wait a minute, and try again.");
    case "unauthorized":
      return fault.item === "link"
        ? i18n.t("This link was used already, or is too old. Ask for a new one.")
        : i18n.t("The e-mail address or the password is wrong.");
    case "auth/password_weak":
      return i18n.t(
        "This password is easy to guess. Take three or four words that have nothing to do with each other.",
      );
    case "step_up_required":
      return i18n.t("To set a password, sign out and come in by a new link first.");
    case "not_found":
      return i18n.t("There is nothing here with this address.");
    case "lease_over":
    case "lease_locked":
      return i18n.t("This is not possible now. Try again later.");
  }
  return i18n.t("This did not work: {detail}", { detail: fault.message || `HTTP ${fault.status}` });
}
