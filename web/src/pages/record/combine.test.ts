import { expect, test } from "vitest";
import type { Field } from "../../api/types";
import { changeOf, combine } from "./combine";

const text = { name: "d", kind: "text" } as Field;
const tags = { name: "t", kind: "choices" } as Field;

test.each([
  [
    "two ends",
    "calls on Monday, pays late",
    "calls on Friday, pays late",
    "calls on Monday, pays on time",
    "calls on Friday, pays on time",
  ],
  ["two ends added", "the harbour", "by the harbour", "the harbour road", "by the harbour road"],
  ["one place", "call Monday", "call Friday", "call Sunday", undefined],
  ["one end", "note", "note one", "note two", undefined],
  ["nothing before", "", "one", "two", undefined],
  ["a cleared text", "one two", "", "one three", undefined],
])("texts changed at %s", (_, before, mine, theirs, want) => expect(combine(text, before, mine, theirs)).toBe(want));

test("sets keep what either has added, and lose what either has taken out", () => {
  expect(combine(tags, ["a", "b", "c"], ["b", "c", "mine"], ["a", "b", "theirs"])).toEqual(["b", "theirs", "mine"]);
});

test("a change is of whole words", () => {
  expect(changeOf("pays in March", "pays in May")).toEqual({ from: 8, to: 13, text: "May" });
});
