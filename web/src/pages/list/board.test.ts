import { expect, test } from "vitest";
import { columnValues, summarizeColumns } from "./board";

test("a board has a column for each value, with a total for each currency", () => {
  const eur = { amount: "5.00", currency: "EUR" };
  const usd = { amount: "7.00", currency: "USD" };
  const columns = ["stage", "currency", "count", "total"].map((name) => ({ name, kind: "text" as const }));
  const rows = [
    ["won", "EUR", 2, eur],
    ["won", "USD", 1, usd],
    [null, "", 4, null],
  ];
  const sums = summarizeColumns({ columns, rows, totals: [] });
  expect(sums.get("won")).toEqual({ count: 3, totals: [eur, usd] });
  expect(sums.get("")).toEqual({ count: 4, totals: [] });
  const field = {
    id: 1,
    name: "stage",
    label: "Stage",
    kind: "choice" as const,
    options: [{ value: "new" }, { value: "won" }],
  };
  expect(columnValues(field, sums)).toEqual(["new", "won", ""]);
});
