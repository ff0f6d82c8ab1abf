import { useCallback, useEffect, useRef, useState } from "react";
import { currentActor } from "../api/currentUser";
import { newID } from "../api/records";
import type { Field } from "../api/types";
import type { InputValue } from "./inputValue";

// A Draft holds a user's unsaved input for a record. It is stored in the browser, so it survives a reload,
// an expired session or a node restart.
export interface Draft {
  etag: string; // the record's ETag when editing began or, for a record that does not exist yet, its ID
  typed: Record<string, InputValue>;
  before: Record<string, unknown>; // each field's value when editing began
}

const emptyDraft: Draft = { etag: "", typed: {}, before: {} };

// Keys include the user, because a session can expire and another user can sign in with the same browser.
const storageKey = (key: string) => `tradepost.draft/${currentActor()}/${key}`;

function loadDraft(key: string): Draft {
  try {
    return { ...emptyDraft, ...JSON.parse(localStorage.getItem(storageKey(key)) ?? "{}") };
  } catch {
    return emptyDraft;
  }
}

// saveDraft writes the draft to browser storage, except for encryptedFields. It returns false if the
// storage is full.
function saveDraft(key: string, draft: Draft, encryptedFields: Set<string>): boolean {
  const typed = Object.fromEntries(Object.entries(draft.typed).filter(([name]) => !encryptedFields.has(name)));
  try {
    if (Object.keys(typed).length === 0) localStorage.removeItem(storageKey(key));
    else localStorage.setItem(storageKey(key), JSON.stringify({ ...draft, typed }));
    return true;
  } catch {
    return false;
  }
}

// unsentInput returns the text that the user typed while a message was being sent. That text becomes the
// draft of the next message.
function unsentInput(sent: Draft["typed"], current: Draft["typed"]): Draft["typed"] {
  const remainder = (sentValue: unknown, currentValue: InputValue) =>
    typeof sentValue === "string" && typeof currentValue === "string" && currentValue.startsWith(sentValue)
      ? currentValue.slice(sentValue.length)
      : currentValue;
  const changed = Object.entries(current).filter(([name, currentValue]) => currentValue !== sent[name]);
  return Object.fromEntries(changed.map(([name, currentValue]) => [name, remainder(sent[name], currentValue)]));
}

export interface DraftState extends Draft {
  persisted: boolean;
  type: (field: Field, typed: InputValue, etag?: string, before?: unknown) => void;
  // typeMessage updates a message draft. Every change stores a new record ID in etag. Resending unchanged
  // text therefore reuses the ID and creates no duplicate.
  typeMessage: (field: Field, typed: InputValue) => void;
  drop: (...names: string[]) => void; // discards the input of these fields, or of all fields if no names are given
  dropSent: (sent: Draft["typed"]) => void; // discards the input that was sent, and keeps what was typed since
  acknowledge: (field: Field, value: unknown) => void; // marks another user's change to the field as seen, so it is no longer a conflict
  put: (draft: Draft) => void; // replaces the draft
}

// useDraft stores a draft under a key such as account/new. Encrypted fields are never written to storage.
export function useDraft(key: string): DraftState {
  const [state, setState] = useState(() => ({
    draft: loadDraft(key),
    persisted: true,
    encryptedFields: new Set<string>(),
  }));
  const latestState = useRef(state); // a ref, because a save can finish after unmount, when React no longer runs setState callbacks
  const update = useCallback(
    (change: (draft: Draft) => Draft, encryptedField?: string) => {
      const old = latestState.current;
      const encryptedFields = encryptedField ? new Set(old.encryptedFields).add(encryptedField) : old.encryptedFields;
      const draft = change(old.draft);
      latestState.current = { draft, persisted: saveDraft(key, draft, encryptedFields), encryptedFields };
      setState(latestState.current);
    },
    [key],
  );
  const type = useCallback<DraftState["type"]>(
    (field, typed, etag = "", before = undefined) =>
      update(
        (old) => ({
          etag: old.etag || etag,
          typed: { ...old.typed, [field.name]: typed },
          before: field.name in old.typed ? old.before : { ...old.before, [field.name]: before },
        }),
        field.kind === "encrypted" ? field.name : undefined,
      ),
    [update],
  );
  const typeMessage = useCallback<DraftState["typeMessage"]>(
    (field, typed) => update((old) => ({ ...emptyDraft, etag: newID(), typed: { ...old.typed, [field.name]: typed } })),
    [update],
  );
  const drop = useCallback<DraftState["drop"]>(
    (...names) =>
      update((old) => {
        const typed = Object.fromEntries(
          Object.entries(old.typed).filter(([name]) => names.length && !names.includes(name)),
        );
        return Object.keys(typed).length ? { ...old, typed } : emptyDraft;
      }),
    [update],
  );
  const dropSent = useCallback<DraftState["dropSent"]>(
    (sent) => update((old) => ({ ...emptyDraft, typed: unsentInput(sent, old.typed) })),
    [update],
  );
  const acknowledge = useCallback<DraftState["acknowledge"]>(
    (field, value) => update((old) => ({ ...old, before: { ...old.before, [field.name]: value } })),
    [update],
  );
  const put = useCallback<DraftState["put"]>((draft) => update(() => draft), [update]);
  useEffect(() => {
    const onStorage = (event: StorageEvent) => {
      if (event.key !== storageKey(key)) return;
      const old = latestState.current;
      const draft = loadDraft(key);
      const encryptedInput = Object.entries(old.draft.typed).filter(([name]) => old.encryptedFields.has(name));
      latestState.current = {
        ...old,
        draft: { ...draft, typed: { ...draft.typed, ...Object.fromEntries(encryptedInput) } },
      };
      setState(latestState.current);
    };
    window.addEventListener("storage", onStorage); // fires only for changes in other tabs
    return () => window.removeEventListener("storage", onStorage);
  }, [key]);
  return { ...state.draft, persisted: state.persisted, type, typeMessage, drop, dropSent, acknowledge, put };
}

// clearDrafts deletes the user's drafts so that the next user of this browser cannot see them.
export function clearDrafts(): void {
  for (const name of Object.keys(localStorage)) if (name.startsWith(storageKey(""))) localStorage.removeItem(name);
}
