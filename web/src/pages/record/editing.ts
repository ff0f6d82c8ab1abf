import { i18n } from "@lingui/core";
import { useRef, useState } from "react";
import { queries } from "../../api/hooks";
import { change, tokenOf, undoWhole, type Written } from "../../api/records";
import type { Entity, Field, Item } from "../../api/types";
import { type Draft, type Drafting, useDraft } from "../../ui/draft";
import { sent, type Typed, typedOf } from "../../ui/entry";
import { type Faults, faultsBy, faultsOf } from "./faults";

// An Editing is how somebody changes a record: one field in place, or all of them.
export interface Editing {
  draft: Drafting;
  all: boolean;
  open: (field: Field) => boolean;
  begin: (field?: Field) => void; // all fields if it names none
  end: (field?: Field) => void; // and forgets what was typed
  save: () => Promise<void>;
  saving: boolean;
  faults: Faults;
  forgive: (field: Field) => void; // what was wrong with it
  done?: Written; // the last edit made here
  wrote: (field: Field) => boolean; // in that edit
  bringBack?: () => void; // what was discarded last
  takeBack: () => Promise<void>;
  refusal: string; // why the last edit was not taken back
}

// madeHere is where the answer to a record's creation lies for its page.
export const madeHere = (id: string) => ["written", id];

export const editButton = (field: string) => `edit-${field}`;

export const mayEdit = (field: Field): boolean => !field.read_only && !field.immutable && !field.retired;

export function useEditing(entity: Entity, item: Item): Editing {
  const draft = useDraft(`${entity.name}/${item.id}`);
  const [all, setAll] = useState(false);
  const [one, setOne] = useState("");
  const [saving, setSaving] = useState(false);
  const [faults, setFaults] = useState<Faults>({});
  const [dropped, setDropped] = useState<Draft>();
  const [done, setDone] = useState(() => queries.getQueryData<Written>(madeHere(item.id)));
  const [wrote, setWrote] = useState<string[]>([]);
  const [refusal, setRefusal] = useState("");
  const latest = useRef(draft);
  latest.current = draft;

  const close = () => {
    window.setTimeout(() => document.getElementById(editButton(one))?.focus());
    setAll(false);
    setOne("");
    setFaults({});
  };

  const save = async () => {
    const fields = entity.fields.filter((f) => f.name in draft.typed);
    const changed = fields.filter((f) => differs(f, draft.typed[f.name] ?? null, draft.before[f.name]));
    const overtaken = changed.filter((f) => isOvertaken(f, item, draft));
    const choose = i18n.t("Somebody has changed this meanwhile: choose what it is to be.");
    const wrong = { ...Object.fromEntries(overtaken.map((f) => [f.name, choose])), ...faultsOf(changed, draft.typed) };
    setFaults(wrong);
    if (saving || Object.keys(wrong).length > 0) return;
    if (changed.length > 0) {
      setSaving(true);
      try {
        const values = changed.map((f) => [f.name, sent(f, draft.typed[f.name] ?? null)]);
        const written = await change(entity.name, item.id, tokenOf(item), Object.fromEntries(values));
        const saved = written.record ? named(entity, written.record, item, draft.typed) : item;
        if (written.record) queries.setQueryData(["item", entity.name, item.id], saved);
        setDone(written);
        setWrote(changed.map((f) => f.name));
        setRefusal("");
        const rest = typedSince(draft, latest.current, saved);
        if (rest) return draft.put(rest);
      } catch (error) {
        setFaults(faultsBy(entity, error));
        return;
      } finally {
        setSaving(false);
      }
    }
    draft.drop();
    setDropped(undefined);
    close();
  };

  const takeBack = async () => {
    if (!done) return;
    setRefusal("");
    try {
      await undoWhole(done);
      setDone(undefined);
      await queries.invalidateQueries({ queryKey: ["item", entity.name, item.id] });
    } catch (error) {
      setRefusal((error as Error).message);
    }
  };

  return {
    draft,
    all,
    open: (field) => mayEdit(field) && (all || one === field.name || field.name in draft.typed),
    begin: (field) => (field ? setOne(field.name) : setAll(true)),
    bringBack: dropped && Object.keys(draft.typed).length === 0 ? () => draft.put(dropped) : undefined,
    end: (field) => {
      const { seen, typed, before } = draft;
      const lost = entity.fields.filter((f) => !field || f === field).filter((f) => f.name in typed);
      if (lost.some((f) => differs(f, typed[f.name] ?? null, item[f.name]))) setDropped({ seen, typed, before });
      if (field) {
        draft.drop(field.name);
        setFaults(({ [field.name]: _, ...others }) => others);
        if (one === field.name) setOne("");
        window.setTimeout(() => document.getElementById(editButton(field.name))?.focus());
        return;
      }
      draft.drop();
      close();
    },
    save,
    saving,
    faults,
    forgive: (field) => setFaults(({ [field.name]: _, ...others }) => others),
    done,
    wrote: (field) => done !== undefined && wrote.includes(field.name),
    takeBack,
    refusal,
  };
}

// typedSince is the draft of what was typed while another was being saved; undefined if nothing was.
function typedSince(old: Draft, now: Draft, saved: Item): Draft | undefined {
  const typed = Object.entries(now.typed).filter(([name, t]) => JSON.stringify(t) !== JSON.stringify(old.typed[name]));
  if (typed.length === 0) return undefined;
  const before = typed.map(([name]) => [name, name in old.typed ? saved[name] : now.before[name]]);
  return { seen: tokenOf(saved), typed: Object.fromEntries(typed), before: Object.fromEntries(before) };
}

// differs tells whether what was typed is another value than the one before.
export function differs(field: Field, typed: Typed, before: unknown): boolean {
  return JSON.stringify(sent(field, typed)) !== JSON.stringify(sent(field, typedOf(field, before)));
}

// isOvertaken tells whether somebody else has changed a field since its draft was begun, to something else
// than what is typed.
export function isOvertaken(field: Field, item: Item, { typed, before }: Pick<Draft, "typed" | "before">): boolean {
  const now = typedOf(field, item[field.name]);
  return (
    field.kind !== "sealed" &&
    field.name in typed &&
    differs(field, now, before[field.name]) &&
    differs(field, typed[field.name] ?? null, item[field.name])
  );
}

// named gives the links of a record that was just written the titles that are known here.
function named(entity: Entity, record: Item, old: Item, typed: Record<string, Typed>): Item {
  const out = { ...record };
  for (const f of entity.fields.filter((f) => f.kind === "link" && record[f.name])) {
    const known = [typed[f.name], old[f.name]] as ({ id: string } | undefined)[];
    out[f.name] = known.find((r) => r?.id === record[f.name]) ?? record[f.name];
  }
  return out;
}
