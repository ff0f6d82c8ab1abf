import { expect, test } from "vitest";
import { formatGroups, formatMeasures, parseGroups, parseMeasures, summedFields } from "./measures";

test("measures and groups are written as they were read", () => {
  const measures =
    'share(percentile(a, 90 where b in ["x) as y", "where"])) as p, sum(a) / sum(b), previous(count, 12)';
  expect(parseMeasures(measures)).toMatchObject([
    {
      fn: "percentile",
      expression: "a",
      percent: "90",
      where: 'b in ["x) as y", "where"]',
      window: "share",
      name: "p",
    },
    { fn: "formula" },
    { fn: "formula" },
  ]);
  expect(formatMeasures(parseMeasures(measures))).toBe(measures);
  const groups = "first(order_date, account):month as cohort, (today - due_date):30";
  expect(formatGroups(parseGroups(groups))).toBe(groups);
});

test("amounts in conditions and counts do not determine a row's currency", () => {
  expect(summedFields("share(sum(a * (b.c) where d > 1)) / count_distinct(e)")).toEqual(["a", "b.c"]);
});
