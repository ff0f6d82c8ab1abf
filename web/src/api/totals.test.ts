import { expect, test } from "vitest";
import { addDecimals, groupsOf, withConvertedSums, withoutCanceled } from "./totals";
import type { Field } from "./types";

test("decimals are added exactly", () => {
  expect(addDecimals("0.1", "0.2")).toBe("0.3");
  expect(addDecimals("-0.05", "0.01")).toBe("-0.04");
  expect(addDecimals("12345678901234567890.5", "1")).toBe("12345678901234567891.5");
});

test("groups and the grand total have one sum per currency", () => {
  const amount = { id: 1, name: "amount", label: "Amount", kind: "decimal" } as Field;
  const columns = ["stage", "currency", "count", "sum0"].map((name) => ({ name, kind: "text" as const }));
  const euros = (amount: string) => ({ amount, currency: "EUR" });
  const pounds = { amount: "7", currency: "GBP" };
  const rows = [
    ["won", "EUR", 2, euros("1.50")],
    ["won", "GBP", 1, pounds],
    [null, "EUR", 1, euros("0.50")],
  ];
  const { groups, grandTotal } = groupsOf({ columns, rows, totals: [] }, [amount]);
  expect(groups.map((g) => [g.condition, g.count, g.sums])).toEqual([
    ['== "won"', 3, [[euros("1.50"), pounds]]],
    ["== null", 1, [[euros("0.50")]]],
  ]);
  expect(grandTotal).toEqual({ count: 4, sums: [[euros("2.00"), pounds]] });
});

test("records without a rate stay in the counts, and are reported as left out of the sums", () => {
  const [euros, yen] = [
    { amount: "5", currency: "EUR" },
    { amount: "900", currency: "JPY" },
  ];
  const rated = { value: "a", condition: "a", count: 1, sums: [[euros]] };
  const unrated = { value: "b", condition: "b", count: 2, sums: [[yen]] };
  const exact = { groups: [rated, unrated], grandTotal: { count: 3, sums: [[euros, yen]] } };
  const totals = withConvertedSums(exact, { groups: [rated], grandTotal: rated }, "EUR", ["JPY"]);
  const leftOut = { records: 2, currencies: ["JPY"] };
  expect(totals.grandTotal).toEqual({ count: 3, sums: [[euros]], leftOut });
  expect(totals.groups).toEqual([rated, { ...unrated, sums: [[]], leftOut }]);
});

test("canceled documents are counted, but summed only if the list has no others", () => {
  const group = (value: string, count: number, ...sums: string[]) => ({ value, condition: value, count, sums: [sums] });
  const all = { groups: [group("a", 2, "30"), group("b", 1, "5")], grandTotal: group("", 3, "35") };
  expect(withoutCanceled(all, { groups: [group("a", 1, "10")], grandTotal: group("", 1, "10") })).toEqual({
    groups: [group("a", 2, "10"), group("b", 1)],
    grandTotal: group("", 3, "10"),
    canceled: 2,
  });
  expect(withoutCanceled(all, { groups: [], grandTotal: group("", 0) })).toEqual(all);
});

test("a group can be left out of the totals", () => {
  const columns = [{ name: "status" }, { name: "count" }];
  const report = {
    columns,
    rows: [
      ["issued", 3],
      ["void", 2],
    ],
  } as Parameters<typeof groupsOf>[0];
  expect([undefined, "void"].map((except) => groupsOf(report, [], except).grandTotal.count)).toEqual([5, 3]);
});
