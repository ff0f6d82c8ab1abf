import { expect, test } from "vitest";
import type { Field } from "../../api/types";
import { combine, diffText } from "./combine";

const text = { name: "d", kind: "text" } as Field;
const tags = { name: "t", kind: "choices" } as Field;

test.each([
  [
    "edits at both ends",
    "calls on Monday, pays late",
    "calls on Friday, pays late",
    "calls on Monday, pays on time",
    "calls on Friday, pays on time",
  ],
  ["insertions at both ends", "the harbor", "by the harbor", "the harbor road", "by the harbor road"],
  ["edits to the same word", "call Monday", "call Friday", "call Sunday", undefined],
  ["insertions at the same end", "note", "note one", "note two", undefined],
  ["an empty original", "", "one", "two", undefined],
  ["a cleared text", "one two", "", "one three", undefined],
])("three-way text merge with %s", (_, before, mine, theirs, want) =>
  expect(combine(text, before, mine, theirs)).toBe(want),
);

test("merging sets applies the additions and removals of both sides", () => {
  expect(combine(tags, ["a", "b", "c"], ["b", "c", "mine"], ["a", "b", "theirs"])).toEqual(["b", "theirs", "mine"]);
});

test("a change covers whole words", () => {
  expect(diffText("pays in March", "pays in May")).toEqual({ from: 8, to: 13, text: "May" });
});
