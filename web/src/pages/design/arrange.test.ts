import { expect, test } from "vitest";
import { moveByOne, moveTo, type Section } from "./arrange";

const sections: Section[] = [
  { key: "a", label: "A", names: ["one", "two", "three"] },
  { key: "b", label: "B", names: ["four"] },
];
const names = (current: Section[]) => current.map((p) => p.names.join(" "));

test("moves an item to the drop position", () => {
  expect(names(moveTo(sections, "three", "a", "one"))).toEqual(["three one two", "four"]);
  expect(names(moveTo(sections, "one", "b", "four"))).toEqual(["two three", "one four"]);
  expect(names(moveTo(sections, "one", "b"))).toEqual(["two three", "four one"]);
  expect(names(moveTo(sections, "one", "a", "one"))).toEqual(names(sections));
});

test("moves an item one position at a time across sections", () => {
  let current = sections;
  const moveTwo = (down: boolean) => {
    current = moveByOne(current, "two", down);
    return names(current);
  };
  expect(moveTwo(true)).toEqual(["one three two", "four"]);
  expect(moveTwo(true)).toEqual(["one three", "two four"]);
  expect(moveTwo(true)).toEqual(["one three", "four two"]);
  expect(moveTwo(true)).toEqual(["one three", "four two"]);
  expect(moveTwo(false)).toEqual(["one three", "two four"]);
  expect(moveTwo(false)).toEqual(["one three two", "four"]);
});
