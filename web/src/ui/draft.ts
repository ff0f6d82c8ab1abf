import { useCallback, useEffect, useRef, useState } from "react";
import { newID } from "../api/records";
import type { Field } from "../api/types";
import { actor } from "../api/who";
import type { Typed } from "./entry";

// A Draft is what somebody has typed into a record and not saved. It stays in the browser, so that a
// reload, a session that ends or a node that restarts takes nothing of it.
export interface Draft {
  seen: string; // the token of what they had before them when they began
  typed: Record<string, Typed>;
  before: Record<string, unknown>; // values that were there then
}

const none: Draft = { seen: "", typed: {}, before: {} };

// A session may end unseen, and somebody else sign in at the same browser.
const place = (key: string) => `tradepost.draft/${actor()}/${key}`;

function load(key: string): Draft {
  try {
    return { ...none, ...JSON.parse(localStorage.getItem(place(key)) ?? "{}") };
  } catch {
    return none;
  }
}

// keep writes the draft down; false if the browser has no room for it.
function keep(key: string, draft: Draft, secret: Set<string>): boolean {
  const typed = Object.fromEntries(Object.entries(draft.typed).filter(([name]) => !secret.has(name)));
  try {
    if (Object.keys(typed).length === 0) localStorage.removeItem(place(key));
    else localStorage.setItem(place(key), JSON.stringify({ ...draft, typed }));
    return true;
  } catch {
    return false;
  }
}

// unsent is what was typed while a message was on its way: the beginning of the next one.
function unsent(sent: Draft["typed"], now: Draft["typed"]): Draft["typed"] {
  const rest = (was: unknown, is: Typed) =>
    typeof was === "string" && typeof is === "string" && is.startsWith(was) ? is.slice(was.length) : is;
  const changed = Object.entries(now).filter(([name, is]) => is !== sent[name]);
  return Object.fromEntries(changed.map(([name, is]) => [name, rest(sent[name], is)]));
}

export interface Drafting extends Draft {
  kept: boolean;
  type: (field: Field, typed: Typed, seen?: string, before?: unknown) => void;
  // say types into a message. Seen is then an id for these very words: sent again they make no second one.
  say: (field: Field, typed: Typed) => void;
  drop: (...names: string[]) => void; // all if it names none
  dropSent: (sent: Draft["typed"]) => void; // keeps what is unsent
  see: (field: Field, value: unknown) => void; // that somebody else has given it this value meanwhile
  put: (draft: Draft) => void; // in place of what is there
}

// useDraft keeps a draft under a key such as account/new. What is sealed is never written down.
export function useDraft(key: string): Drafting {
  const [state, setState] = useState(() => ({ draft: load(key), kept: true, secret: new Set<string>() }));
  const latest = useRef(state); // a save may end when its page is left, and React then runs no updater
  const turn = useCallback(
    (change: (draft: Draft) => Draft, secret?: string) => {
      const old = latest.current;
      const hidden = secret ? new Set(old.secret).add(secret) : old.secret;
      const draft = change(old.draft);
      latest.current = { draft, kept: keep(key, draft, hidden), secret: hidden };
      setState(latest.current);
    },
    [key],
  );
  const type = useCallback<Drafting["type"]>(
    (field, typed, seen = "", before = undefined) =>
      turn(
        (old) => ({
          seen: old.seen || seen,
          typed: { ...old.typed, [field.name]: typed },
          before: field.name in old.typed ? old.before : { ...old.before, [field.name]: before },
        }),
        field.kind === "sealed" ? field.name : undefined,
      ),
    [turn],
  );
  const say = useCallback<Drafting["say"]>(
    (field, typed) => turn((old) => ({ ...none, seen: newID(), typed: { ...old.typed, [field.name]: typed } })),
    [turn],
  );
  const drop = useCallback<Drafting["drop"]>(
    (...names) =>
      turn((old) => {
        const typed = Object.fromEntries(
          Object.entries(old.typed).filter(([name]) => names.length && !names.includes(name)),
        );
        return Object.keys(typed).length ? { ...old, typed } : none;
      }),
    [turn],
  );
  const dropSent = useCallback<Drafting["dropSent"]>(
    (sent) => turn((old) => ({ ...none, typed: unsent(sent, old.typed) })),
    [turn],
  );
  const see = useCallback<Drafting["see"]>(
    (field, value) => turn((old) => ({ ...old, before: { ...old.before, [field.name]: value } })),
    [turn],
  );
  const put = useCallback<Drafting["put"]>((draft) => turn(() => draft), [turn]);
  useEffect(() => {
    const follow = (event: StorageEvent) => {
      if (event.key !== place(key)) return;
      const old = latest.current;
      const draft = load(key);
      const hidden = Object.entries(old.draft.typed).filter(([name]) => old.secret.has(name));
      latest.current = { ...old, draft: { ...draft, typed: { ...draft.typed, ...Object.fromEntries(hidden) } } };
      setState(latest.current);
    };
    window.addEventListener("storage", follow); // it tells of other tabs only
    return () => window.removeEventListener("storage", follow);
  }, [key]);
  return { ...state.draft, kept: state.kept, type, say, drop, dropSent, see, put };
}

// forgetDrafts leaves nothing of what a user has typed to who uses this browser next.
export function forgetDrafts(): void {
  for (const name of Object.keys(localStorage)) if (name.startsWith(place(""))) localStorage.removeItem(name);
}
