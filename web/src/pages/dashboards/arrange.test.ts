import { expect, test } from "vitest";
import { between } from "./arrange";

const cards = [{ place: "1" }, { place: "2" }, { place: "2.5" }];

test.each([
  [0, 0],
  [1, 1.5],
  [2, 2.25],
  [3, 3.5],
])("before card %i is %d", (at, place) => expect(between(cards, at)).toBe(place));

test("the first card", () => expect(between([], 0)).toBe(0));
