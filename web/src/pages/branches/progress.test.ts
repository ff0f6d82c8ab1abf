import { expect, test } from "vitest";
import type { FleetNode } from "../../api/fleet";
import type { Api } from "../../api/types";
import { newBranches } from "./progress";

const token = { node: 4, role: "replica", expires_at: "2030-01-01T00:00:00Z" } as Api["JoinTokenInfo"];

test.each([
  ["unknown", "", undefined, "joined"],
  ["unknown", "", "catching_up", "downloading"],
  ["unavailable", "starting", undefined, "downloading"],
  ["unavailable", "unreachable", "offline", "joined"],
  ["unavailable", "disk_full", "catching_up", "blocked"],
  ["degraded", "sync_stalled", "stalled", "blocked"],
  ["degraded", "url_address_lost", "up_to_date", "blocked"],
  ["degraded", "url_unapproved", "up_to_date", "blocked"],
  ["degraded", "proxy_down", "up_to_date", "blocked"],
  ["degraded", "disk_low", "up_to_date", "ready"],
  ["healthy", "", "catching_up", "ready"],
])("%s %s, sync %s: %s", (state, code, sync, stage) => {
  const node = { node: 4, health: { state, problems: code ? [{ code }] : [] }, sync: sync && { state: sync } };
  expect(newBranches([token], [node as FleetNode], 0)[0]?.stage).toBe(stage);
});
