import { i18n } from "@lingui/core";
import type { Status } from "../api/types";
import { formatRelativeTime } from "../ui/relativeTime";

interface SyncStatus {
  online: boolean; // connected to the masters
  pending: number; // number of user edits that have not synced
  label: string; // short status
  sentences: string[]; // explanation for the user
}

// pendingChanges counts the users' edits that have not synced. It excludes the outbox entries that the
// node creates for itself.
export const pendingChanges = (status: Status | undefined) =>
  (status?.outbox?.entries ?? 0) - (status?.outbox?.internal ?? 0);

// syncStatus describes a node's connection to head office for end users. If the node is unreachable, pass
// its last known status.
export function syncStatus(status: Status, unreachable = false): SyncStatus {
  const pending = pendingChanges(status);
  if (unreachable) {
    const sentence = i18n.t("The server is not responding. Keep this page open and it will reconnect automatically.");
    return { online: false, pending, label: i18n.t("Not responding"), sentences: [sentence] };
  }
  if (status.role === "master") {
    return {
      online: true,
      pending,
      label: i18n.t("Online"),
      sentences: [i18n.t("You are connected directly to head office. Changes sync immediately.")],
    };
  }
  const online = status.connected === true;
  const sentences: string[] = [];
  if (online) {
    sentences.push(
      pending === 0
        ? i18n.t("All changes are synced with head office.")
        : i18n.t("Syncing {count, plural, one {# change} other {# changes}} with head office.", { count: pending }),
    );
  } else {
    if (!status.lease || status.lease.remaining_seconds > 0) {
      sentences.push(
        i18n.t(
          "Your branch is offline. You can keep working: changes are saved locally and sync when the connection is restored.",
        ),
      );
    }
    if (status.as_of) {
      const when = formatRelativeTime(status.as_of);
      sentences.push(i18n.t("Changes from other branches were last received {when}.", { when }));
    }
  }
  if (status.lease && (!online || status.lease.state !== "open")) sentences.push(leaseSentence(status.lease));
  return { online, pending, label: online ? i18n.t("Online") : i18n.t("Offline"), sentences };
}

export type Lease = NonNullable<Status["lease"]>;

// leaseSentence says what the branch's offline lease still allows.
export function leaseSentence(lease: Lease): string {
  if (lease.state === "locked") {
    return i18n.t(
      "This branch has been offline for too long and is locked until it reconnects or you enter an extension code. Saved changes are kept.",
    );
  }
  if (lease.state === "read_only") {
    return i18n.t(
      "This branch has been offline for too long and is read-only until it reconnects or you enter an extension code. Saved changes are kept.",
    );
  }
  const hours = Math.floor(lease.remaining_seconds / 3600);
  if (hours >= 48) {
    return i18n.t("You can keep working offline for {days, plural, one {# more day} other {# more days}}.", {
      days: Math.floor(hours / 24),
    });
  }
  return i18n.t(
    "You can keep working offline for {hours, plural, =0 {less than an hour} one {# more hour} other {# more hours}}.",
    { hours },
  );
}
