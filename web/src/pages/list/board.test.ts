import { expect, test } from "vitest";
import type { GroupTotals } from "../../api/totals";
import type { Field } from "../../api/types";
import { columnValues } from "./board";

test("a board has a column for each option, and then for each other value in use", () => {
  const field = { options: [{ value: "new" }, { value: "won" }] } as Field;
  const groups = [{ value: null }, { value: "won" }] as GroupTotals[];
  expect(columnValues(field, groups)).toEqual(["new", "won", ""]);
});
