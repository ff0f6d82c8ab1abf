import { getCountries, getExampleNumber } from "libphonenumber-js";
import examples from "libphonenumber-js/mobile/examples";
import { expect, test } from "vitest";
import { groupDigits } from "./groupDigits";

test("numbers are grouped as libphonenumber groups them", () => {
  const numbers = getCountries().flatMap((country) => getExampleNumber(country, examples) ?? []);
  const grouped = numbers.filter((n) => n.formatInternational().split(" ").length > 2);
  expect(grouped.length).toBeGreaterThan(200);
  expect(grouped.map((n) => groupDigits(n.number))).toEqual(grouped.map((n) => n.formatInternational()));
  expect(groupDigits("+9991234567")).toBe("+9991234567");
});
