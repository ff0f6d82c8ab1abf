import { expect, test } from "vitest";
import { type Endpoint, elsewhere } from "./elsewhere";

const here = { node: 4, site: "lisbon", url: "https://lisbon" };
const hidden = { node: 5, site: "porto" };
const office = { node: 1, site: "hq", url: "https://hq" };
const among = (...nodes: Endpoint[]) => ({ node: 4, site: "lisbon", nodes });

test("people are offered another node only if it is better, or theirs is away", () => {
  expect(elsewhere(among(here, office), false)).toBeUndefined();
  expect(elsewhere(among(hidden, here, office), false)).toBeUndefined();
  expect(elsewhere(among(here, hidden, office), true)).toBe(office);
  expect(elsewhere(among(office, here), false)).toBe(office);
  expect(elsewhere(among(office), false)).toBe(office);
  expect(elsewhere(among(here, hidden), true)).toBeUndefined();
  expect(elsewhere(undefined, true)).toBeUndefined();
});
