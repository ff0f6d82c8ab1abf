import { readFileSync } from "node:fs";
import { i18n } from "@lingui/core";
import { beforeAll, expect, test } from "vitest";
import type { ReviewItem } from "../../api/reviews";
import type { Entity, Field } from "../../api/types";
import { actionLabel, describeMissingLink, describeReview, missingLink } from "./labels";

const account = { name: "account", fields: [{ name: "phone", label: "Phone" }] } as unknown as Entity;
const conflict: ReviewItem = {
  id: "1",
  etag: "1-1",
  status: "open",
  kind: "conflict",
  code: "conflict",
  created_at: "2026-01-02T03:04:05Z",
  message: "server message",
  title: "Acme",
  field: "phone",
  kept: { value: "1", actor: "ana" },
  lost: { value: "2", actor: "ben" },
};

beforeAll(() => i18n.loadAndActivate({ locale: "en", messages: {} }));

test.each([
  ["a conflict between two users", conflict, "ben and ana both changed Phone on Acme"],
  [
    "a conflict between edits by one user",
    { ...conflict, lost: { value: "2", actor: "ana" } },
    "ana changed Phone on Acme at two sites",
  ],
  ["a parked edit", { ...conflict, kind: "parked" as const }, "ben proposed a change to Phone on Acme"],
  ["a value without an author", { ...conflict, kept: { value: "1" } }, "server message"],
  ["a rule violation", { ...conflict, code: "rule" }, "server message"],
  [
    "a duplicate key",
    {
      ...conflict,
      kind: "rejected" as const,
      code: "duplicate_key",
      message: 'phone: "1" is taken by account 01a2',
      actor: "ana",
    },
    "The edit to Acme by ana was rejected: another record has the same Phone",
  ],
  [
    "merged duplicates",
    { ...conflict, kind: "duplicate" as const, ops: [{ op: "restore", entity: "account", record: "2" }] },
    "The records have been merged",
  ],
])("describes %s", (_, item, want) => expect(describeReview(item, account)).toContain(want));

test("every invariant of the server has a translatable description", () => {
  const table = readFileSync(new URL("../../../../crm/invariant/table.go", import.meta.url), "utf8");
  const names = [...table.matchAll(/\{name: "(\w+)"/g)].map((match) => match[1]);
  expect(names).toContain("credit_within_invoice");
  const missing = [...names, "cycle", "payment_matches_invoice_account"].filter(
    (invariant) => describeReview({ ...conflict, kind: "collision", invariant }) === conflict.message,
  );
  expect(missing).toEqual([]);
});

test("a suggested merge is not offered as a completed one", () => {
  const duplicate = (op: string): ReviewItem => ({
    ...conflict,
    id: op,
    kind: "duplicate",
    ops: [{ op, entity: "lead", record: "2" }],
  });
  const labels = (item: ReviewItem) => [actionLabel("apply", item), actionLabel("dismiss", item)];
  expect(labels(duplicate("merge"))).toEqual(["Merge", "Keep both"]);
  expect(labels(duplicate("restore"))).toEqual(["Unmerge", "Keep merged"]);
});

test("a description contains no record IDs", () => {
  const message = "01890f3e-7c5a-7d2b-8e4f-0123456789ab: no record 01890f3e-7c5a-7d2b-8e4f-ba9876543210";
  expect(describeReview({ ...conflict, code: "not_found", message })).toBe("no record");
});

test("a missing link is found in a line of the rejected document", () => {
  const product = { name: "product", kind: "link" };
  const line = { name: "invoice_line", fields: [{ name: "invoice", kind: "link" }, product] } as unknown as Entity;
  const ops = [{ op: "fill", entity: "invoice_line", record: "l", fields: { invoice: "i", product: "p" } }];
  const item = { ...conflict, code: "not_found", message: "product: no record p", ops } as unknown as ReviewItem;
  expect(missingLink(item, [line])).toBe(product);
});

test("saving again without a replacement names the field with the missing link", () => {
  const owner = { name: "owner", label: "Owner", kind: "link" } as Field;
  const item: ReviewItem = { ...conflict, code: "not_found", message: "user: no record 01a2-d6f3" };
  expect(describeMissingLink(item, owner, "no record 01a2-d6f3")).toMatch(/^Owner: .* Choose a replacement/);
  expect(describeMissingLink(item, owner, "no record 01a2-ffff")).toBeUndefined();
  expect(describeMissingLink(item, undefined, "no record 01a2-d6f3")).toBeUndefined();
});

test("the alert about repeated revocations is translated around its list", () => {
  const list = "User ana@example.com: deactivated";
  const message = `… so it was revoked again. ${list}. A user who can no longer …`;
  const item = { ...conflict, kind: "alert", code: "revoked_again", message } as unknown as ReviewItem;
  expect(describeReview(item)).toMatch(/^The restore brought back .* User ana@example.com: deactivated\. A user/);
});

test("an edit for a customer who moved says so, and names the button", () => {
  const source = readFileSync(new URL("../../../../crm/decide/moved.go", import.meta.url), "utf8");
  const format = /"(%s %s was not saved.*)"/.exec(source)?.[1] ?? "";
  const about = (moved: string) => format.replace("%s %s", "Invoice INV-7").replace("%s", moved);
  const item: ReviewItem = { ...conflict, kind: "rejected", code: "territory", message: about("its account") };
  expect(describeReview(item, account)).toMatch(/the customer moved/);
  expect(describeReview(item, account)).toContain(actionLabel("apply", item));
  expect(describeReview({ ...item, kind: "notice" })).toMatch(/the customer moved.* Your later edits/);
  expect(describeReview({ ...item, entity: "account", message: about("it") })).toMatch(/the customer moved/);
  expect(describeReview({ ...item, entity: "lead", message: about("it") })).not.toMatch(/customer/);
});
