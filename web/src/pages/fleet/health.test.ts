import { i18n } from "@lingui/core";
import { beforeAll, expect, test } from "vitest";
import type { FleetNode } from "../../api/fleet";
import { distinctName, healthOf } from "./health";

beforeAll(() => i18n.loadAndActivate({ locale: "en", messages: {} }));

const node = (state: FleetNode["health"]["state"], code: string): FleetNode => ({
  id: "1",
  node: 4,
  site: "Sydney",
  role: "replica",
  status: "active",
  reachability: "reachable",
  health: { state, problems: code ? [{ code, message: "It broke", remedy: "Fix it." }] : [] },
});

test.each([
  ["healthy", "", "green", "Healthy"],
  ["unknown", "", "gray", "Online"],
  ["degraded", "offline", "yellow", "Offline"],
  ["degraded", "keys_locked", "yellow", "This node needs attention"],
  ["unavailable", "disk_full", "red", "Editing disabled"],
  ["unavailable", "unreachable", "red", "Unreachable"],
  ["unavailable", "no_leader", "red", "Editing disabled"],
  ["unavailable", "drained", "red", "Not ready"],
] as const)("%s %s", (state, code, color, text) => {
  expect(healthOf(node(state, code))).toMatchObject({ color, text });
});

test("a problem without a translation shows the server's advice", () => {
  expect(healthOf(node("degraded", "new")).advice).toBe("It broke. Fix it.");
});

test("the nodes of one site have distinct names", () => {
  const nodes = ["hq1", "crm", "crm"].map((host, i) => ({ ...node("healthy", ""), node: i, url: `https://${host}` }));
  expect(nodes.map((n) => distinctName(n, nodes))).toEqual(["hq1", "#1", "#2"]);
});

test.each(["url_unapproved", "url_address_lost"])("%s waits for an approval", (code) => {
  const moved = { ...node("degraded", code), requested_url: "https://192.168.1.11" };
  expect(healthOf(moved).text).toBe("Waiting for approval of its new address");
});

test("a pending recovery has translatable advice", () => {
  expect(healthOf(node("degraded", "recovery_pending")).advice).toContain("tradepost operator recovery list");
});
