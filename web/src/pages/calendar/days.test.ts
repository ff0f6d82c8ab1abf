import { expect, test } from "vitest";
import { addDays, addPeriods, assignLanes, visibleDays } from "./days";

test("a week starts on the given weekday, and a month is shown in full weeks", () => {
  expect(visibleDays("week", "2026-12-20", 1)[0]).toBe("2026-12-14");
  expect(visibleDays("week", "2026-12-20", 0)[0]).toBe("2026-12-20");
  const month = visibleDays("month", "2026-08-31", 1);
  expect([month[0], month.at(-1)]).toEqual(["2026-07-27", "2026-09-06"]);
  expect(visibleDays("month", "2027-02-10", 1)).toHaveLength(35);
});

test("date arithmetic handles daylight saving time and month ends", () => {
  expect(addDays("2026-03-28", 2)).toBe("2026-03-30");
  expect(addPeriods("month", "2026-01-31", 1)).toBe("2026-02-01");
});

test("overlapping entries get separate lanes", () => {
  expect(
    assignLanes([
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
