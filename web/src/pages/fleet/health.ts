import { i18n } from "@lingui/core";
import type { FleetNode } from "../../api/fleet";
import { syncLabel } from "../../shell/syncStatus";
import { formatDate, formatDateTime } from "../../ui/format";

interface Health {
  text: string;
  advice?: string; // suggested action
  needsAttention?: boolean;
  color: "red" | "yellow" | "gray" | "green";
  sign: string; // a symbol that conveys the status without relying on color
}

const red = (text: string, advice?: string): Health => ({
  text,
  advice,
  color: "red",
  sign: "!",
  needsAttention: true,
});
const yellow = (text: string, advice?: string): Health => ({
  text,
  advice,
  color: "yellow",
  sign: "?",
  needsAttention: true,
});
const gray = (text: string, advice?: string): Health => ({ text, advice, color: "gray", sign: "–" });
const catchingUp = (): Health => ({ text: syncLabel("catching_up"), color: "yellow", sign: "…" });

const lowDiskBytes = 2 * 2 ** 30;
const expiryWarningMs = 30 * 86_400_000;

// isOffline reports whether a node is a replica that is disconnected from the masters.
export const isOffline = (n?: FleetNode): boolean => n?.sync?.state === "offline";

// formatPastTime formats the time that was the given number of seconds ago, with the date unless it is
// today.
function formatPastTime(seconds: number, now = Date.now()): string {
  const time = new Date(now - seconds * 1000);
  const today = time.toDateString() === new Date(now).toDateString();
  return today ? formatDate(time, { timeStyle: "short" }) : formatDateTime(time);
}

// formatAge formats how long ago something happened: in seconds if under two minutes, otherwise as a time.
export const formatAge = (seconds: number) =>
  seconds < 120 ? i18n.t("{seconds} s ago", { seconds: Math.round(seconds) }) : formatPastTime(seconds);

// describeOffline says which changes of an offline branch have arrived, and how long it can continue.
export function describeOffline(o: FleetNode["offline"]): string[] {
  return [
    o?.last_edit && i18n.t("Its last synced or imported change is from {time}.", { time: formatDateTime(o.last_edit) }),
    o?.lease_end && i18n.t("From {date}, editing there needs extension codes.", { date: formatDate(o.lease_end) }),
    o && i18n.t("The branch must connect before {date}.", { date: formatDate(o.connect_by) }),
  ].filter((text) => text !== undefined);
}

// healthOf returns the most severe status of node n, as seen from currentNode.
export function healthOf(n: FleetNode, currentNode?: FleetNode, now = Date.now()): Health {
  const health = n.health;
  if (n.enrollment) return red(i18n.t("Waiting for approval to reconnect"));
  if (n.frozen) {
    return red(
      i18n.t("Frozen: two disks used the same node ID"),
      i18n.t(
        "Ask an administrator to thaw this node. Its changes are saved locally and cannot sync until it is thawed.",
      ),
    );
  }
  if (n.self && isOffline(n)) {
    return red(
      i18n.t("Offline"),
      i18n.t(
        "You can keep working. Changes are saved locally and sync when the connection is restored. If the node stays offline, check the network.",
      ),
    );
  }
  if (n.sync?.state === "stalled") {
    return red(
      syncLabel("stalled"),
      i18n.t("The branch connects but makes no progress. Check its network, disk space and log."),
    );
  }
  const lastSeen = n.last_seen_seconds;
  if (n.reachability === "unknown") {
    if (lastSeen === undefined || !isOffline(currentNode)) return gray(i18n.t("Unknown"));
    return gray(
      i18n.t("Unknown"),
      i18n.t("Last seen {time}, before your branch went offline", { time: formatPastTime(lastSeen, now) }),
    );
  }
  if (n.reachability === "unreachable") {
    return red(
      lastSeen === undefined
        ? i18n.t("Unreachable")
        : i18n.t("Unreachable since {time}", { time: formatPastTime(lastSeen, now) }),
      n.role === "replica"
        ? [
            i18n.t("Ask the branch to check its network and server. Changes saved there in the meantime are kept."),
            ...describeOffline(n.offline),
          ].join(" ")
        : i18n.t("Check that this server is running. Users are not affected while a majority of masters is available."),
    );
  }
  if (!health && n.sync?.state === "catching_up") return catchingUp();
  if (!health) return { text: i18n.t("Online"), color: "green", sign: "✓" };
  if (health.not_ready) return red(i18n.t("Not ready"), health.not_ready);
  if (health.lease === "locked" || health.lease === "read_only") {
    return red(
      i18n.t("Editing disabled"),
      i18n.t("This node has been offline too long. Editing resumes when it reconnects."),
    );
  }
  if (health.problems?.length) {
    const isCopy = health.problems.every((code) => code.startsWith("second_copy"));
    return yellow(
      isCopy ? i18n.t("The second copy needs attention") : i18n.t("This node needs attention"),
      i18n.t("The app at that site shows what to do."),
    );
  }
  if (health.diverged)
    return {
      ...catchingUp(),
      text: i18n.t("Repairing records that differ from head office"),
      advice: i18n.t("No action is needed."),
    };
  if (health.disk_free !== undefined && health.disk_free < lowDiskBytes) {
    return yellow(i18n.t("Disk almost full"), i18n.t("Free up disk space, or this node will stop accepting changes."));
  }
  if (health.certificate_expires_at && Date.parse(health.certificate_expires_at) - now < expiryWarningMs) {
    return yellow(
      i18n.t("Certificate expires soon"),
      i18n.t("The certificate was not renewed automatically. Check the log on this node."),
    );
  }
  if (n.sync?.state === "catching_up") return catchingUp();
  const advice = ["none", "unlock_key"].includes(health.offline_unlock ?? "")
    ? i18n.t("This site needs a manager with a password, to unlock its server after an offline restart.")
    : undefined;
  if (health.offline_unlock === "none") return yellow(i18n.t("Cannot be unlocked offline"), advice);
  return { text: n.sync ? syncLabel(n.sync.state) : i18n.t("Healthy"), advice, color: "green", sign: "✓" };
}

// upstreamOf returns the node that n replicates from. For a replica, that is a master or a relay. For a
// master, it is the leader, and the leader itself has none.
export function upstreamOf(n: FleetNode, nodes: FleetNode[]): FleetNode | undefined {
  if (n.role === "master") return n.health?.is_leader ? undefined : nodes.find((o) => o.health?.is_leader);
  return nodes.find((o) => o !== n && o.sync_address && o.sync_address === n.health?.upstream);
}
