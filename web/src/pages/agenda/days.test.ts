import { expect, test } from "vitest";
import { daysOf, laned, later, turned } from "./days";

test("a week begins as the language does, and a month is shown in whole weeks", () => {
  expect(daysOf("week", "2026-12-20", 1)[0]).toBe("2026-12-14");
  expect(daysOf("week", "2026-12-20", 0)[0]).toBe("2026-12-20");
  const month = daysOf("month", "2026-08-31", 1);
  expect([month[0], month.at(-1)]).toEqual(["2026-07-27", "2026-09-06"]);
  expect(daysOf("month", "2027-02-10", 1)).toHaveLength(35);
});

test("days follow each other where the clocks change", () => {
  expect(later("2026-03-28", 2)).toBe("2026-03-30");
  expect(turned("month", "2026-01-31", 1)).toBe("2026-02-01");
});

test("what happens at the same time stands beside each other", () => {
  expect(
    laned([
      { from: 60, to: 120 },
      { from: 90, to: 100 },
      { from: 100, to: 130 },
      { from: 130, to: 140 },
    ]),
  ).toEqual([
    { lane: 0, lanes: 2 },
    { lane: 1, lanes: 2 },
    { lane: 1, lanes: 2 },
    { lane: 0, lanes: 1 },
  ]);
});
