import { i18n } from "@lingui/core";
import { beforeAll, expect, test } from "vitest";
import type { Status } from "../api/types";
import { standing } from "./standing";

beforeAll(() => i18n.loadAndActivate({ locale: "en", messages: {} }));

const branch: Status = {
  role: "replica",
  node: 4,
  site: "sydney",
  version: "1",
  cluster: "test",
  head: 1,
  seq: 0,
  sealing: true,
  lag_seconds: 0,
  ready: true,
  connected: true,
  outbox: { entries: 0, bytes: 0 },
  lease: { state: "open", left_seconds: 7_300 },
};

test("a branch with nothing to send says so and nothing else", () => {
  expect(standing(branch)).toMatchObject({
    together: true,
    waiting: 0,
    sentences: [expect.stringContaining("arrived")],
  });
});

test("a branch that is cut off says how long it may go on", () => {
  const cut = standing({ ...branch, connected: false, outbox: { entries: 3, bytes: 900 } });
  expect(cut).toMatchObject({ together: false, waiting: 3 });
  expect(cut.sentences).toHaveLength(2);
});

test("a branch whose lease is over says that it takes no edits", () => {
  const over = standing({ ...branch, connected: false, lease: { state: "read_only", left_seconds: -5 } });
  expect(over.sentences.at(-1)).toContain("takes no edits");
});

test("a node that is away is not called connected", () => {
  expect(standing(branch, true)).toMatchObject({ together: false, line: "no answer" });
});
