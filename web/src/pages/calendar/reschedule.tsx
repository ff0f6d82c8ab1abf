import { i18n } from "@lingui/core";
import { Button, Text } from "@mantine/core";
import { notifications } from "@mantine/notifications";
import { useMutation } from "@tanstack/react-query";
import { createContext, useContext, useEffect, useRef } from "react";
import { queryClient } from "../../api/hooks";
import { etagOf, undoOrThrow, updateRecord, type WriteResult } from "../../api/records";
import { formatDate } from "../../ui/format";
import { addDays, dayOf, shiftTime } from "./days";
import type { Entry } from "./entries";

// A Move shifts an entry by a number of days and minutes.
type Move = (entry: Entry, days: number, minutes: number) => void;

export const MoveContext = createContext<Move>(() => {});

export const useMove = () => useContext(MoveContext);

export const isMovable = ({ source: { field } }: Entry) => !field.read_only && !field.immutable;

interface MoveRequest {
  entry: Entry;
  days: number;
  minutes: number;
}

// applyMove returns the entry at its new position.
function applyMove({ entry, days, minutes }: MoveRequest): Entry {
  if (!entry.startsAt) return { ...entry, day: addDays(entry.day, days) };
  const startsAt = shiftTime(entry.startsAt, days, minutes);
  return { ...entry, startsAt, day: dayOf(startsAt) };
}

// useReschedule returns the entries with any pending move applied, and a function that moves an entry and
// offers to undo it. Focus follows the moved entry.
export function useReschedule(entries: Entry[]): [Entry[], Move] {
  const focusedEntryID = useRef("");
  const moveMutation = useMutation({
    mutationFn: (request: MoveRequest) => {
      const { source, item, startsAt } = request.entry;
      const movedEntry = applyMove(request);
      const fields: Record<string, unknown> = {
        [source.field.name]: movedEntry.startsAt ? movedEntry.startsAt.toISOString() : movedEntry.day,
      };
      if (startsAt && item.ends_at && source.key === "activity.at") {
        fields.ends_at = shiftTime(new Date(String(item.ends_at)), request.days, request.minutes).toISOString();
      }
      return updateRecord(source.entity.name, item.id, etagOf(item), fields);
    },
    onSuccess: async (written, request) => {
      await queryClient.invalidateQueries({ queryKey: ["list", request.entry.source.entity.name] });
      notifyMoved(request, written);
    },
    onError: (error) =>
      notifications.show({
        color: "red",
        title: i18n.t("Could not move the record"),
        message: error.message,
        autoClose: false,
      }),
  });
  const request = moveMutation.isPending ? moveMutation.variables : undefined;
  const displayedEntries = request
    ? entries.map((e) => (e.id === request.entry.id ? applyMove({ ...request, entry: e }) : e))
    : entries;
  useEffect(() => {
    if (!focusedEntryID.current || document.activeElement?.getAttribute("data-entry") === focusedEntryID.current)
      return;
    if (document.activeElement !== document.body) return;
    document.querySelector<HTMLElement>(`[data-entry="${CSS.escape(focusedEntryID.current)}"]`)?.focus();
  });
  return [
    displayedEntries,
    (entry, days, minutes) => {
      if (moveMutation.isPending || !isMovable(entry) || (days === 0 && minutes === 0)) return;
      focusedEntryID.current = entry.id;
      moveMutation.mutate({ entry, days, minutes });
    },
  ];
}

const notificationID = (written: WriteResult) => `moved-${written.node}-${written.seq}`;

let lastNotificationID = ""; // hidden when the next move is made, so that only the latest move offers Undo

function notifyMoved(request: MoveRequest, written: WriteResult) {
  const movedEntry = applyMove(request);
  const when = movedEntry.startsAt
    ? formatDate(movedEntry.startsAt, {
        weekday: "long",
        day: "numeric",
        month: "long",
        hour: "numeric",
        minute: "2-digit",
      })
    : formatDate(movedEntry.day, { weekday: "long", day: "numeric", month: "long" });
  notifications.hide(lastNotificationID);
  lastNotificationID = notifications.show({
    id: notificationID(written),
    autoClose: 15_000,
    title: request.entry.title,
    closeButtonProps: { "aria-label": i18n.t("Close") },
    message: <MovedMessage when={when} entity={request.entry.source.entity.name} written={written} />,
  });
}

function MovedMessage({ when, entity, written }: { when: string; entity: string; written: WriteResult }) {
  const undo = useMutation({
    mutationFn: () => undoOrThrow(written),
    onSuccess: async () => {
      await queryClient.invalidateQueries({ queryKey: ["list", entity] });
      notifications.hide(notificationID(written));
    },
  });
  return (
    <>
      <Text size="sm" c="var(--mantine-color-text)">
        {i18n.t("Moved to {when}", { when })}
      </Text>
      {undo.error && <Text size="sm">{undo.error.message}</Text>}
      <Button size="compact-sm" variant="light" mt={4} loading={undo.isPending} onClick={() => undo.mutate()}>
        {i18n.t("Undo")}
      </Button>
    </>
  );
}
