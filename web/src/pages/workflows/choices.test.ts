import { expect, test } from "vitest";
import { parseDuration } from "./choices";

test("parses a duration into one amount and unit", () => {
  expect(["3d", "-1d9h", "m"].map(parseDuration)).toEqual([
    { negative: false, amount: "3", unit: "d" },
    { negative: true, amount: "33", unit: "h" },
    { negative: false, amount: "", unit: "m" },
  ]);
});
