import { i18n } from "@lingui/core";
import { beforeAll, expect, test } from "vitest";
import type { FleetNode, NodeHealth } from "../../api/fleet";
import { healthOf } from "./health";

beforeAll(() => i18n.loadAndActivate({ locale: "en", messages: {} }));

const now = Date.parse("2026-03-02T12:00:00Z");
const node = (overrides: Partial<FleetNode> = {}, health: Partial<NodeHealth> = {}): FleetNode => ({
  id: "1",
  node: 4,
  site: "Sydney",
  role: "replica",
  status: "active",
  reachability: "reachable",
  last_seen_seconds: 5,
  health: { version: "1", connected: true, ...health },
  ...overrides,
});

test.each<[string, FleetNode, FleetNode | undefined]>([
  ["green", node(), undefined],
  ["red", node({ frozen: "two disks" }), undefined],
  ["red", node({ self: true, sync: { state: "offline" } }), undefined],
  ["red", node({ reachability: "unreachable", last_seen_seconds: 26 }), undefined],
  ["red", node({ reachability: "unreachable", health: undefined, last_seen_seconds: undefined }), undefined],
  ["gray", node({ reachability: "unknown" }), node({ self: true, sync: { state: "offline" } })],
  ["gray", node({ reachability: "unknown" }), node({ self: true })],
  ["green", node({ health: undefined }), undefined],
  ["red", node({}, { lease: "locked" }), undefined],
  ["yellow", node({}, { offline_unlock: "none" }), undefined],
  ["yellow", node({ sync: { state: "catching_up" } }), undefined],
  ["red", node({ sync: { state: "stalled" } }), undefined],
  ["yellow", node({}, { disk_free: 1000 }), undefined],
  ["yellow", node({}, { certificate_expires_at: "2026-03-12T00:00:00Z" }), undefined],
])("%s %#", (color, n, currentNode) => expect(healthOf(n, currentNode, now).color).toBe(color));

test("a warning needs attention, but a catch-up does not", () => {
  expect(healthOf(node({}, { problems: ["keys_locked"] })).needsAttention).toBe(true);
  expect(healthOf(node({ sync: { state: "catching_up" } })).needsAttention).toBeFalsy();
});
