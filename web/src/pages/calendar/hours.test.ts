import { expect, test } from "vitest";
import { parseHours } from "./hours";

test("splits hours that span midnight, also at the end of the week", () => {
  const week = parseHours("Sat 22:00-06:00; Sun 20:00-00:00");
  expect(week[6]).toEqual([{ from: 22 * 60, to: 24 * 60 }]);
  expect(week[0]).toEqual([
    { from: 0, to: 6 * 60 },
    { from: 20 * 60, to: 24 * 60 },
  ]);
  expect(week[1]).toEqual([]);
});
