import { expect, test } from "vitest";
import { plain } from "./setup";

test("clerks do not read of the command line", () => {
  expect(
    plain('column 2 (Customer): no account has "X"; import it first, or find it by name, such as --map "A=b"'),
  ).toBe('Customer: no account has "X"; import it first, or find it by name');
  expect(plain("a record with this key exists and differs; --mode upsert would update it")).toBe(
    "a record with this key exists and differs",
  );
});
