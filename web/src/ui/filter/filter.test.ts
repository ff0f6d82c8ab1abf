import { expect, test } from "vitest";
import type { Kind } from "../../api/types";
import { read, written } from "./filter";

const kinds: Record<string, Kind> = {
  name: "text",
  "account.name": "text",
  stage: "choice",
  tags: "choices",
  amount: "decimal",
  close_date: "date",
  created_at: "instant",
  active: "bool",
  owner: "link",
};
const kindOf = (field: string) => kinds[field];

test.each([
  'name.contains("a \\"b\\" \\\\ c")',
  'stage == "won" && (amount >= 1000 || account.name.startsWith("Acme"))',
  'stage in ["won", "lost"] || !(stage in ["new", "open"]) || stage != "x"',
  '"vip" in tags && !("old" in tags) && !name.contains("test")',
  'close_date >= date("2026-01-31") && created_at < timestamp("2026-01-31T10:00:00Z")',
  "active == true && active != true && owner == null && name != null",
  'amount >= "1000 EUR" && amount < -12.50',
])("%s is the same after the builder", (text) => {
  const group = read(text, kindOf);
  expect(group && written(group, kindOf)).toBe(text);
});

test("other ways to write a condition are understood", () => {
  const again = (text: string) => written(read(text, kindOf) ?? { join: "&&", parts: [] }, kindOf);
  expect(again("has(name) && !has(owner) && active")).toBe("name != null && owner == null && active == true");
  expect(again("((name == 'x'))")).toBe('name == "x"');
});

test.each(["name ==", "unknown == 1", '!(name == "a" && name == "b")', "name == 'a' 'b'", "stage + 1"])(
  "%s has no lines",
  (text) => expect(read(text, kindOf)).toBeUndefined(),
);

test("what is not finished is left out", () => {
  const group = {
    join: "&&" as const,
    parts: [
      { field: "name", how: "contains" as const, value: [""] },
      { field: "active", how: "yes" as const, value: [] },
    ],
  };
  expect(written(group, kindOf)).toBe("active == true");
});
