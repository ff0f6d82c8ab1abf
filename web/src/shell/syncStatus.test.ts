import { i18n } from "@lingui/core";
import { beforeAll, expect, test } from "vitest";
import type { Status } from "../api/types";
import { progressRows } from "./syncProgress";
import { syncStatus } from "./syncStatus";

beforeAll(() => i18n.loadAndActivate({ locale: "en", messages: {} }));

const lease = { id: "000044-299981-412335", remaining_seconds: 29.5 * 86_400, read_remaining_seconds: 59.5 * 86_400 };

const branch: Status = {
  role: "replica",
  node: 4,
  site: "sydney",
  version: "1",
  cluster: "test",
  revision: 1,
  seq: 0,
  field_encryption: true,
  lag_seconds: 0,
  ready: true,
  health: "healthy",
  sync: { state: "up_to_date" },
  outbox: { entries: 0, bytes: 0 },
  lease: { ...lease, state: "open" },
};

test("a branch with no pending changes only reports that it is synced", () => {
  expect(syncStatus(branch)).toMatchObject({
    state: "up_to_date",
    pending: 0,
    sentences: [expect.stringContaining("synced")],
  });
});

test("an offline branch reports how long it can keep working", () => {
  const offline = syncStatus({ ...branch, sync: { state: "offline" }, outbox: { entries: 3, bytes: 900 } });
  expect(offline).toMatchObject({ state: "offline", pending: 3 });
  expect(offline.sentences).toHaveLength(2);
  expect(offline.sentences[1]).toContain("29 more days");
});

test("the node's own entries do not count as pending changes", () => {
  expect(syncStatus({ ...branch, outbox: { entries: 3, internal: 2, bytes: 900 } }).pending).toBe(1);
});

test("a branch with an expired lease reports that it is read-only", () => {
  const expired = syncStatus({
    ...branch,
    sync: { state: "offline" },
    lease: { ...lease, state: "read_only", remaining_seconds: -5 },
  });
  expect(expired.sentences.at(-1)).toContain("read-only");
  expect(expired.sentences.join()).not.toContain("keep working");
});

test("a locked branch does not claim to be readable", () => {
  const locked = syncStatus({
    ...branch,
    sync: { state: "offline" },
    lease: { ...lease, state: "locked", remaining_seconds: -5 },
  });
  expect(locked.sentences).toEqual([expect.stringContaining("is locked")]);
});

test("an unreachable node is not reported as online", () => {
  expect(syncStatus(branch, true)).toMatchObject({ state: "offline", label: "Not responding" });
});

test("a branch that is reconnecting still shows its progress", () => {
  const sync = {
    state: "catching_up",
    records: 1200,
    uploads: { files: 1, bytes: 2e6 },
    remaining_seconds: 250,
  } as const;
  expect(syncStatus({ ...branch, connected: false, sync }).label).toBe("Catching up");
  expect(progressRows(sync).map(([, value]) => value)).toEqual(["1,200 records", "1 file (2 MB)", "about 4 minutes"]);
});

test("a stall says whether it affects only files", () => {
  const sentence = (stalled: string[]) => syncStatus({ ...branch, sync: { state: "stalled", stalled } }).sentences[0];
  expect(sentence(["uploads"])).toMatch(/^Files are not/);
  expect(sentence(["edits", "uploads"])).toMatch(/^Changes are not/);
});

test.each(["node_removed", "frozen", "fenced"] as const)("a branch with the error %s promises no sync", (code) => {
  expect(syncStatus({ ...branch, sync: { state: "offline" }, code })).toMatchObject({
    label: "Sync stopped",
    sentences: [expect.stringContaining("no longer accepts")],
  });
});

test.each([
  ["master", "no_leader"],
  ["master", "drained"],
  ["replica", "disk_full"],
  ["replica", "starting"],
  ["replica", "lease_expired"],
] as const)("a %s with the problem %s says that it cannot save", (role, code) => {
  expect(syncStatus({ ...branch, role, ready: false, problems: [{ code, message: "", remedy: "" }] })).toMatchObject({
    label: "Cannot save",
    sentences: [expect.stringContaining("cannot save")],
  });
});
