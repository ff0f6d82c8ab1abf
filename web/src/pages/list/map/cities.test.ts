import gazetteer from "virtual:gazetteer";
import { expect, test } from "vitest";
import { parseGazetteer } from "./cities";

const locate = parseGazetteer(gazetteer);

test("finds a city by name and country in any language", () => {
  expect(locate("London", "UK")?.[0]).toBeCloseTo(-0.13, 1);
  expect(locate("London", "Canada")?.[0]).toBeCloseTo(-81.23, 1);
  expect(locate("München", "Allemagne")).toEqual(locate("Munich", "DE"));
  expect(locate("sao paulo", "")).toEqual(locate("São Paulo", "Brazil"));
  expect(locate("Atlantis", "Greece")).toBeUndefined();
});
