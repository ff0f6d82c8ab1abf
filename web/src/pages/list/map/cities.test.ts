import gazetteer from "virtual:gazetteer";
import { expect, test } from "vitest";
import { gazetteerOf } from "./cities";

const at = gazetteerOf(gazetteer);

test("a city is found in its country, whatever the language", () => {
  expect(at("London", "UK")?.[0]).toBeCloseTo(-0.13, 1);
  expect(at("London", "Canada")?.[0]).toBeCloseTo(-81.23, 1);
  expect(at("München", "Allemagne")).toEqual(at("Munich", "DE"));
  expect(at("sao paulo", "")).toEqual(at("São Paulo", "Brazil"));
  expect(at("Atlantis", "Greece")).toBeUndefined();
});
