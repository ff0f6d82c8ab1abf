import { expect, test } from "vitest";
import { stripCliHints } from "./settings";

test("command-line hints are removed from server messages", () => {
  expect(
    stripCliHints('column 2 (Customer): no account has "X"; import it first, or find it by name, such as --map "A=b"'),
  ).toBe('Customer: no account has "X"; import it first, or find it by name');
  expect(stripCliHints("a record with this key exists and differs; --mode upsert would update it")).toBe(
    "a record with this key exists and differs",
  );
});
