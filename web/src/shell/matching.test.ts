import { expect, test } from "vitest";
import { filterByQuery } from "./matching";

const choices = [{ label: "Nová objednávka" }, { label: "Objednávky" }, { label: "Účty" }];

test("matches word prefixes and ignores diacritics", () => {
  expect(filterByQuery(choices, "obj")).toHaveLength(2);
  expect(filterByQuery(choices, "nova obj")).toEqual([choices[0]]);
  expect(filterByQuery(choices, "ucty")).toEqual([choices[2]]);
  expect(filterByQuery(choices, "jed")).toEqual([]);
});
