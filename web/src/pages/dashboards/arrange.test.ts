import { expect, test } from "vitest";
import { positionBefore } from "./arrange";

const cards = [{ position: "1" }, { position: "2" }, { position: "2.5" }];

test.each([
  [0, 0],
  [1, 1.5],
  [2, 2.25],
  [3, 3.5],
])("the position before card %i is %d", (index, position) => expect(positionBefore(cards, index)).toBe(position));

test("the first card gets position 0", () => expect(positionBefore([], 0)).toBe(0));
