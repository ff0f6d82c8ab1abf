import { i18n } from "@lingui/core";
import type { FleetNode } from "../../api/fleet";
import type { NodeProblem } from "../../api/types";
import { syncLabel } from "../../shell/syncStatus";
import { formatDate, formatDateTime } from "../../ui/format";

interface Health {
  text: string;
  advice?: string; // suggested action
  needsAttention?: boolean;
  color: "red" | "yellow" | "gray" | "green";
  sign: string; // a symbol that conveys the status without relying on color
}

const appearance: Record<FleetNode["health"]["state"], Omit<Health, "text">> = {
  healthy: { color: "green", sign: "✓" },
  degraded: { color: "yellow", sign: "?", needsAttention: true },
  unavailable: { color: "red", sign: "!", needsAttention: true },
  unknown: { color: "gray", sign: "–" },
};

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

type Description = [text: string, advice?: string];

function describeUnreachable(n: FleetNode, now: number): Description {
  const lastSeen = n.last_seen_seconds;
  return [
    lastSeen === undefined
      ? i18n.t("Unreachable")
      : i18n.t("Unreachable since {time}", { time: formatPastTime(lastSeen, now) }),
    n.role === "replica"
      ? [
          i18n.t("Ask the branch to check its network and server. Changes saved there in the meantime are kept."),
          ...describeOffline(n.offline),
        ].join(" ")
      : i18n.t("Check that this server is running. Its users must use another address until it is back."),
  ];
}

function describeProblem(problem: NodeProblem, n: FleetNode, now: number): Description {
  switch (problem.code) {
    case "unreachable":
      return describeUnreachable(n, now);
    case "no_leader":
      return [
        i18n.t("Editing disabled"),
        i18n.t("This server cannot save changes until it is connected to a majority of the masters."),
      ];
    case "proxy_down":
      return [
        i18n.t("Unreachable"),
        i18n.t("The server is running, but its address does not work. Check its reverse proxy."),
      ];
    case "frozen":
      return [
        i18n.t("Frozen: two disks used the same node ID"),
        i18n.t(
          "Ask an administrator to thaw this node. Its changes are saved locally and cannot sync until it is thawed.",
        ),
      ];
    case "offline":
      return [
        i18n.t("Offline"),
        i18n.t(
          "You can keep working. Changes are saved locally and sync when the connection is restored. If the node stays offline, check the network.",
        ),
      ];
    case "sync_stalled":
      return [
        syncLabel("stalled"),
        i18n.t("The branch connects but makes no progress. Check its network, disk space and log."),
      ];
    case "starting":
    case "lagging":
      return [syncLabel("catching_up")];
    case "lease_expired":
    case "lease_locked":
      return [
        i18n.t("Editing disabled"),
        i18n.t("This node has been offline too long. Editing resumes when it reconnects."),
      ];
    case "masters_rolled_back":
      return [i18n.t("Recovery is not complete"), `${problem.message}. ${problem.remedy}`];
    case "recovery_pending":
      return [
        i18n.t("Recovery is not complete"),
        i18n.t(
          "Run `tradepost operator recovery list` at a master. It shows which branches have not reported, what they can return, and the next step.",
        ),
      ];
    case "disk_low":
      return [i18n.t("Disk almost full"), i18n.t("Free up disk space, or this node will stop accepting changes.")];
    case "disk_full":
    case "disk_failed":
      return [i18n.t("Editing disabled"), i18n.t("The server’s disk is full or has failed. Contact an administrator.")];
    case "mailbox_connection_failed":
      return [i18n.t("A mailbox cannot be read"), i18n.t("Its email is not arriving. Check its connection settings.")];
    case "cert_expiring":
      return [
        i18n.t("Certificate expires soon"),
        i18n.t("The certificate was not renewed automatically. Check the log on this node."),
      ];
  }
  if (problem.code === "data_damaged" && !problem.blocking) {
    return [i18n.t("Repairing records that differ from head office"), i18n.t("No action is needed.")];
  }
  if (problem.code.startsWith("url_") && n.requested_url) return [i18n.t("Waiting for approval of its new address")];
  if (problem.code.startsWith("second_copy")) {
    return [i18n.t("The second copy needs attention"), i18n.t("The app at that site shows what to do.")];
  }
  const text = n.health.state === "unavailable" ? i18n.t("Not ready") : i18n.t("This node needs attention");
  return [text, `${problem.message}. ${problem.remedy}`];
}

function describe(n: FleetNode, currentNode: FleetNode | undefined, now: number): Description {
  if (n.enrollment) return [i18n.t("Waiting for approval to reconnect")];
  const { problems = [] } = n.health;
  const problem = problems.find((p) => p.code === "frozen") ?? problems[0]; // a frozen node is also unreachable
  if (problem) return describeProblem(problem, n, now);
  if (n.reachability === "unknown") {
    if (n.last_seen_seconds === undefined || !isOffline(currentNode)) return [i18n.t("Unknown")];
    const time = formatPastTime(n.last_seen_seconds, now);
    return [i18n.t("Unknown"), i18n.t("Last seen {time}, before your branch went offline", { time })];
  }
  const advice = ["none", "unlock_key"].includes(n.report?.offline_unlock ?? "")
    ? i18n.t("This site needs a manager with a password, to unlock its server after an offline restart.")
    : undefined;
  if (n.sync) return [syncLabel(n.sync.state), advice];
  return [n.health.state === "healthy" ? i18n.t("Healthy") : i18n.t("Online"), advice];
}

// healthOf presents the health that currentNode has determined for node n.
export function healthOf(n: FleetNode, currentNode?: FleetNode, now = Date.now()): Health {
  const [text, advice] = describe(n, currentNode, now);
  return { ...appearance[n.health.state], text, advice };
}

// distinctName tells a node from the others at its site: by its host name or, if they share that, by its number. It
// is undefined for the only node of a site.
export function distinctName(n: FleetNode, nodes: FleetNode[]): string | undefined {
  const others = nodes.filter((o) => o.site === n.site && o.node !== n.node);
  if (others.length === 0) return undefined;
  return n.url && others.every((o) => o.url !== n.url) ? n.url.replace(/^https?:\/\//, "") : `#${n.node}`;
}

// upstreamOf returns the node that n replicates from. For a replica, that is a master or a relay. For a
// master, it is the leader, and the leader itself has none.
export function upstreamOf(n: FleetNode, nodes: FleetNode[]): FleetNode | undefined {
  if (n.role === "master") return n.report?.is_leader ? undefined : nodes.find((o) => o.report?.is_leader);
  return nodes.find((o) => o !== n && o.sync_address && o.sync_address === n.report?.upstream);
}
