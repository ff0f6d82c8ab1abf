import { expect, test } from "vitest";
import type { Kind } from "../../api/types";
import { formatFilter, parseFilter } from "./filter";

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
  "exists(order)": "bool",
  "account.segment()": "bool",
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
  "close_date < created_at && name != account.name",
  'exists(order) && !exists(order, (total > 5 || note == ")") && exists(order_line))',
  'account.segment("At risk") || !account.segment("New")',
])("%s round-trips through the builder", (text) => {
  const group = parseFilter(text, kindOf);
  expect(group && formatFilter(group, kindOf)).toBe(text);
});

test("normalizes alternative syntax", () => {
  const normalize = (text: string) => formatFilter(parseFilter(text, kindOf) ?? { join: "&&", parts: [] }, kindOf);
  expect(normalize("has(name) && !has(owner) && active")).toBe("name != null && owner == null && active == true");
  expect(normalize("((name == 'x'))")).toBe('name == "x"');
});

test.each([
  "name ==",
  "unknown == 1",
  '!(name == "a" && name == "b")',
  "name == 'a' 'b'",
  "stage + 1",
  "exists(order, (a",
  "exists(lead)",
])("%s cannot be shown in the builder", (text) => expect(parseFilter(text, kindOf)).toBeUndefined());

test("omits incomplete conditions", () => {
  const group = {
    join: "&&" as const,
    parts: [
      { field: "name", operator: "contains" as const, value: [""] },
      { field: "active", operator: "yes" as const, value: [] },
    ],
  };
  expect(formatFilter(group, kindOf)).toBe("active == true");
});
