import { i18n } from "@lingui/core";
import { Button, Text } from "@mantine/core";
import { notifications } from "@mantine/notifications";
import { useMutation } from "@tanstack/react-query";
import { createContext, useContext, useEffect, useRef } from "react";
import { queries } from "../../api/hooks";
import { change, tokenOf, undoWhole, type Written } from "../../api/records";
import { dayOf, later, shifted } from "./days";
import type { Entry } from "./entries";

// A Move puts an entry some days and minutes later.
export type Move = (entry: Entry, days: number, minutes: number) => void;

export const MoveContext = createContext<Move>(() => {});

export const useMove = () => useContext(MoveContext);

export const movable = ({ source: { field } }: Entry) => !field.read_only && !field.immutable;

interface Asked {
  entry: Entry;
  days: number;
  minutes: number;
}

// placed is the entry where it will be.
export function placed({ entry, days, minutes }: Asked): Entry {
  if (!entry.at) return { ...entry, day: later(entry.day, days) };
  const at = shifted(entry.at, days, minutes);
  return { ...entry, at, day: dayOf(at) };
}

// useMoving moves entries, with a way back, and returns those that are where they were moved to. Focus goes along.
export function useMoving(entries: Entry[]): [Entry[], Move] {
  const focus = useRef("");
  const run = useMutation({
    mutationFn: (asked: Asked) => {
      const { source, item, at } = asked.entry;
      const to = placed(asked);
      const fields: Record<string, unknown> = { [source.field.name]: to.at ? to.at.toISOString() : to.day };
      if (at && item.ends_at && source.key === "activity.at") {
        fields.ends_at = shifted(new Date(String(item.ends_at)), asked.days, asked.minutes).toISOString();
      }
      return change(source.entity.name, item.id, tokenOf(item), fields);
    },
    onSuccess: async (written, asked) => {
      await queries.invalidateQueries({ queryKey: ["list", asked.entry.source.entity.name] });
      tell(asked, written);
    },
    onError: (error) =>
      notifications.show({
        color: "red",
        title: i18n.t("It stays where it was"),
        message: error.message,
        autoClose: false,
      }),
  });
  const asked = run.isPending ? run.variables : undefined;
  const shown = asked ? entries.map((e) => (e.id === asked.entry.id ? placed({ ...asked, entry: e }) : e)) : entries;
  useEffect(() => {
    if (!focus.current || document.activeElement?.getAttribute("data-entry") === focus.current) return;
    if (document.activeElement !== document.body) return;
    document.querySelector<HTMLElement>(`[data-entry="${CSS.escape(focus.current)}"]`)?.focus();
  });
  return [
    shown,
    (entry, days, minutes) => {
      if (run.isPending || !movable(entry) || (days === 0 && minutes === 0)) return;
      focus.current = entry.id;
      run.mutate({ entry, days, minutes });
    },
  ];
}

const noteOf = (written: Written) => `moved-${written.node}-${written.seq}`;

let lastNote = ""; // only the last move is offered to be undone

function tell(asked: Asked, written: Written) {
  const to = placed(asked);
  const when = to.at
    ? to.at.toLocaleString(i18n.locale, {
        weekday: "long",
        day: "numeric",
        month: "long",
        hour: "numeric",
        minute: "2-digit",
      })
    : new Date(`${to.day}T00:00:00`).toLocaleDateString(i18n.locale, {
        weekday: "long",
        day: "numeric",
        month: "long",
      });
  notifications.hide(lastNote);
  lastNote = notifications.show({
    id: noteOf(written),
    autoClose: 15_000,
    title: asked.entry.title,
    closeButtonProps: { "aria-label": i18n.t("Close") },
    message: <Moved when={when} entity={asked.entry.source.entity.name} written={written} />,
  });
}

function Moved({ when, entity, written }: { when: string; entity: string; written: Written }) {
  const back = useMutation({
    mutationFn: () => undoWhole(written),
    onSuccess: async () => {
      await queries.invalidateQueries({ queryKey: ["list", entity] });
      notifications.hide(noteOf(written));
    },
  });
  return (
    <>
      <Text size="sm" c="var(--mantine-color-text)">
        {i18n.t("Now: {when}", { when })}
      </Text>
      {back.error && <Text size="sm">{back.error.message}</Text>}
      <Button size="compact-sm" variant="light" mt={4} loading={back.isPending} onClick={() => back.mutate()}>
        {i18n.t("Undo")}
      </Button>
    </>
  );
}
