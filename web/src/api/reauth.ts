import { useSyncExternalStore } from "react";

// A ReauthReason is why the user must authenticate again: "ended" if the session has ended, or "stepUp" if
// the last authentication is too old for the requested action.
type ReauthReason = "ended" | "stepUp";

interface Prompt {
  reason: ReauthReason;
  result: Promise<boolean>;
  finish: (result: boolean) => void;
}

let currentPrompt: Prompt | undefined;
let signedIn = false;
let authentications = 0;
const listeners = new Set<() => void>();

function setPrompt(next: Prompt | undefined) {
  currentPrompt = next;
  for (const l of listeners) l();
}

let lastInputAt = Date.now();
for (const eventName of ["keydown", "pointerdown", "wheel", "click"]) {
  globalThis.addEventListener?.(
    eventName,
    () => {
      lastInputAt = Date.now();
    },
    { capture: true, passive: true },
  );
}

// isUnattended reports whether the user has been idle for a minute. Requests that the app makes while the
// user is idle must not keep the session alive.
export const isUnattended = () => Date.now() - lastInputAt > 60_000;

// markSignedIn records that a request has succeeded, so that reauthenticate opens a dialog instead of
// redirecting to the sign-in page.
export function markSignedIn() {
  signedIn = true;
}

// reauthenticator returns reauthenticate for a request that is about to be sent. If the user authenticates while the
// request is in flight, its refusal is outdated, and the function resolves to true without another prompt.
export function reauthenticator(): typeof reauthenticate {
  const before = authentications;
  return async (reason) => authentications !== before || reauthenticate(reason);
}

// reauthenticate prompts the user in a dialog and resolves to whether authentication succeeded. A visitor
// who never had a session is redirected to the sign-in page.
function reauthenticate(reason: ReauthReason): Promise<boolean> {
  if (!signedIn && reason === "ended") {
    window.location.assign(`/signin?next=${encodeURIComponent(window.location.pathname + window.location.search)}`);
    return new Promise(() => {});
  }
  if (currentPrompt) return currentPrompt.result;
  let finish: Prompt["finish"] = () => {};
  const result = new Promise<boolean>((resolve) => {
    finish = (succeeded) => {
      if (succeeded) authentications++;
      setPrompt(undefined);
      resolve(succeeded);
    };
  });
  setPrompt({ reason, result, finish });
  return result;
}

export const getReauthPrompt = () => currentPrompt;

export const useReauthPrompt = () =>
  useSyncExternalStore((listener) => {
    listeners.add(listener);
    return () => listeners.delete(listener);
  }, getReauthPrompt);
