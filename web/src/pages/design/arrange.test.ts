import { expect, test } from "vitest";
import { type Part, placed, stepped } from "./arrange";

const parts: Part[] = [
  { key: "a", label: "A", names: ["one", "two", "three"] },
  { key: "b", label: "B", names: ["four"] },
];
const names = (all: Part[]) => all.map((p) => p.names.join(" "));

test("a name goes where it is dropped", () => {
  expect(names(placed(parts, "three", "a", "one"))).toEqual(["three one two", "four"]);
  expect(names(placed(parts, "one", "b", "four"))).toEqual(["two three", "one four"]);
  expect(names(placed(parts, "one", "b"))).toEqual(["two three", "four one"]);
  expect(names(placed(parts, "one", "a", "one"))).toEqual(names(parts));
});

test("a name walks step by step through all parts and back", () => {
  let all = parts;
  const walk = (down: boolean) => {
    all = stepped(all, "two", down);
    return names(all);
  };
  expect(walk(true)).toEqual(["one three two", "four"]);
  expect(walk(true)).toEqual(["one three", "two four"]);
  expect(walk(true)).toEqual(["one three", "four two"]);
  expect(walk(true)).toEqual(["one three", "four two"]);
  expect(walk(false)).toEqual(["one three", "two four"]);
  expect(walk(false)).toEqual(["one three two", "four"]);
});
