import { i18n } from "@lingui/core";
import { beforeAll, expect, test } from "vitest";
import type { FleetNode, Vitals } from "../../api/fleet";
import { healthOf } from "./health";

beforeAll(() => i18n.loadAndActivate({ locale: "en", messages: {} }));

const now = Date.parse("2026-03-02T12:00:00Z");
const node = (more: Partial<FleetNode> = {}, vitals: Partial<Vitals> = {}): FleetNode => ({
  id: "1",
  node: 4,
  site: "Sydney",
  role: "replica",
  status: "active",
  heard_seconds: 5,
  vitals: { version: "1", connected: true, ...vitals },
  ...more,
});

test.each<[string, FleetNode, FleetNode | undefined]>([
  ["green", node(), undefined],
  ["red", node({ frozen: "two disks" }), undefined],
  ["red", node({ self: true }, { connected: false }), undefined],
  ["red", node({ silent: true, heard_seconds: 900 }), undefined],
  ["gray", node({ silent: true, heard_seconds: 900 }), node({ self: true }, { connected: false })],
  ["gray", node({ vitals: undefined, heard_seconds: undefined }), undefined],
  ["red", node({}, { lease: "locked" }), undefined],
  ["yellow", node({}, { oldest_unsent: "2026-03-02T11:40:00Z" }), undefined],
  ["green", node({}, { oldest_unsent: "2026-03-02T11:59:00Z" }), undefined],
  ["yellow", node({}, { disk_free: 1000 }), undefined],
  ["yellow", node({}, { certificate_ends: "2026-03-12T00:00:00Z" }), undefined],
])("%s %#", (color, n, here) => expect(healthOf(n, here, now).color).toBe(color));
