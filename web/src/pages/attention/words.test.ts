import { i18n } from "@lingui/core";
import { beforeAll, expect, test } from "vitest";
import type { Attention } from "../../api/attention";
import type { Entity } from "../../api/types";
import { sentence } from "./words";

const account = { name: "account", fields: [{ name: "phone", label: "Phone" }] } as unknown as Entity;
const conflict: Attention = {
  id: "1",
  token: "1-1",
  status: "open",
  kind: "conflict",
  code: "conflict",
  created_at: "2026-01-02T03:04:05Z",
  message: "in the node's words",
  title: "Acme",
  field: "phone",
  kept: { value: "1", actor: "ana" },
  lost: { value: "2", actor: "ben" },
};

beforeAll(() => i18n.loadAndActivate({ locale: "en", messages: {} }));

test.each([
  ["two people", conflict, "ben and ana both changed Phone of Acme"],
  ["one person", { ...conflict, lost: { value: "2", actor: "ana" } }, "ana changed Phone of Acme at two places"],
  ["a proposal", { ...conflict, kind: "parked" as const }, "ben proposes another Phone of Acme"],
  ["a value without an author", { ...conflict, kept: { value: "1" } }, "in the node's words"],
  ["a rule", { ...conflict, code: "rule" }, "in the node's words"],
  [
    "a key that is taken",
    {
      ...conflict,
      kind: "rejected" as const,
      code: "duplicate_key",
      message: 'phone: "1" is taken by account 01a2',
      actor: "ana",
    },
    "What ana entered for Acme was not taken: another record has this Phone already",
  ],
  [
    "what was entered twice",
    { ...conflict, kind: "duplicate" as const, ops: [{ op: "restore", entity: "account", record: "2" }] },
    "The two are one record now",
  ],
])("the sentence of %s", (_, item, want) => expect(sentence(item, account)).toContain(want));
