import { i18n } from "@lingui/core";
import type { FleetNode } from "../../api/fleet";

export interface Health {
  text: string;
  advice?: string; // what to do
  color: "red" | "yellow" | "gray" | "green";
  sign: string; // says it without colour
}

const red = (text: string, advice?: string): Health => ({ text, advice, color: "red", sign: "!" });
const yellow = (text: string, advice?: string): Health => ({ text, advice, color: "yellow", sign: "?" });
const gray = (text: string, advice?: string): Health => ({ text, advice, color: "gray", sign: "–" });

const lateEdits = 10 * 60; // seconds after which edits wait for unusually long
const lowDisk = 2 * 2 ** 30;
const soon = 30 * 86_400_000;

// isCut reports whether a node is a branch that has lost its line.
export const isCut = (n?: FleetNode): boolean => n?.role === "replica" && n.vitals !== undefined && !n.vitals.connected;

// timeOf is when something was, that many seconds ago: the hour, and the day if that is not today.
export function timeOf(seconds: number, now = Date.now()): string {
  const at = new Date(now - seconds * 1000);
  const today = at.toDateString() === new Date(now).toDateString();
  return at.toLocaleString(i18n.locale, today ? { timeStyle: "short" } : { dateStyle: "medium", timeStyle: "short" });
}

// healthOf says how a node is, the worst first, as the node here knows it.
export function healthOf(n: FleetNode, here?: FleetNode, now = Date.now()): Health {
  const v = n.vitals;
  if (n.frozen) {
    return red(
      i18n.t("its edits are refused: two disks have worked under its number"),
      i18n.t("Ask who looks after the machines to thaw it. Its edits are kept until then."),
    );
  }
  if (n.self && isCut(n)) {
    return red(
      i18n.t("cut off from head office"),
      i18n.t("Go on working: what you save is kept here and sent when the line is back. If it lasts, check the line."),
    );
  }
  const heard = n.heard_seconds;
  if (!n.self && isCut(here)) {
    if (heard === undefined) return gray(i18n.t("not heard of"));
    return gray(i18n.t("heard of last at {time}, before the line was cut", { time: timeOf(heard, now) }));
  }
  if (n.silent && heard !== undefined) {
    return red(
      i18n.t("not heard of since {time}", { time: timeOf(heard, now) }),
      n.role === "replica"
        ? i18n.t("Ask the branch whether its line or its machine is down. What it saves meanwhile is kept there.")
        : i18n.t("Look whether this machine runs. While most masters do, nobody has to wait."),
    );
  }
  if (!v) return gray(i18n.t("not heard of"));
  if (v.not_ready) return red(i18n.t("does not serve"), v.not_ready);
  if (v.lease === "locked" || v.lease === "read_only") {
    return red(
      i18n.t("nobody can save there"),
      i18n.t("It was cut off for too long. It goes on once its line is back."),
    );
  }
  if (v.differs)
    return yellow(i18n.t("repairs records that were not as at head office"), i18n.t("It does so by itself."));
  if (v.oldest_unsent && now - Date.parse(v.oldest_unsent) > lateEdits * 1000) {
    return yellow(i18n.t("its edits wait for long"), i18n.t("The line may be slow. Look again in some minutes."));
  }
  if (v.disk_free !== undefined && v.disk_free < lowDisk) {
    return yellow(i18n.t("its disk is nearly full"), i18n.t("Make room, or it will take no more edits."));
  }
  if (v.certificate_ends && Date.parse(v.certificate_ends) - now < soon) {
    return yellow(
      i18n.t("its certificate ends soon"),
      i18n.t("It should have been renewed by itself: look at the node's log."),
    );
  }
  return { text: i18n.t("works"), color: "green", sign: "✓" };
}

// aboveOf is the node that another one gets its records from: a master or relay, or the master that leads.
export function aboveOf(n: FleetNode, nodes: FleetNode[]): FleetNode | undefined {
  if (n.role === "master") return n.vitals?.leads ? undefined : nodes.find((o) => o.vitals?.leads);
  return nodes.find((o) => o !== n && o.sync_address && o.sync_address === n.vitals?.above);
}
