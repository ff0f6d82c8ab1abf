import type { FleetNode } from "../../api/fleet";
import type { Api } from "../../api/types";

type Token = Api["JoinTokenInfo"];

export interface NewBranch {
  token: Token;
  node?: FleetNode;
  stage: "expired" | "waiting" | "joined" | "downloading" | "blocked" | "ready";
}

// With these problems a node is only degraded, but its users cannot start to work.
const setupProblems = ["url_address_lost", "url_unapproved", "proxy_down", "sync_stalled"];

function stageOf(token: Token, node?: FleetNode): NewBranch["stage"] {
  if (token.status === "expired") return "expired";
  if (token.status === "open") return "waiting";
  const codes = node?.health.problems?.map((p) => p.code) ?? [];
  if (!node || codes.includes("unreachable")) return "joined";
  // On a slow link, the master sees the download long before the node's first health report.
  if (node.health.state === "unknown") return node.sync?.state === "catching_up" ? "downloading" : "joined";
  if (codes.some((code) => setupProblems.includes(code))) return "blocked";
  if (codes.includes("starting")) return "downloading";
  return node.health.state === "unavailable" ? "blocked" : "ready";
}

// newBranches returns the branches that are being set up, newest first. One that has joined is listed until its
// token would have expired. now is in Unix milliseconds.
export function newBranches(tokens: Token[], nodes: FleetNode[], now: number): NewBranch[] {
  return [...tokens].reverse().flatMap((token) => {
    const node = nodes.find((n) => n.node === token.node);
    const isBranch = token.role === "replica" || token.role === "relay";
    const isUnused = token.status === "open" || token.status === "expired";
    const isRecent = token.node !== undefined && node?.status !== "removed" && Date.parse(token.expires_at) > now;
    return isBranch && (isUnused || isRecent) ? [{ token, node, stage: stageOf(token, node) }] : [];
  });
}
