import { expect, test } from "vitest";
import { toggleSort } from "./sort";

test("clicks cycle a column through ascending, descending and unsorted", () => {
  expect(toggleSort("", "name")).toBe("name");
  expect(toggleSort("name", "name")).toBe("-name");
  expect(toggleSort("-name", "name")).toBe("");
  expect(toggleSort("-close_date", "name")).toBe("name");
  expect(toggleSort("-close_date", "name", true)).toBe("-close_date,name");
  expect(toggleSort("-close_date,name", "close_date", true)).toBe("name");
});
