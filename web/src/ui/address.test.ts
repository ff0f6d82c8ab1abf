import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { codeLastCountries, formatAddress } from "./address";
import { setUserLocale } from "./format";

test.each([
  ["en-IE", { city: "Cork", postal_code: "T12 X2Y3" }, "Cork, T12 X2Y3"],
  ["en-IE", { city: "Lyon", postal_code: "69002", country: "France" }, "69002 Lyon, France"],
  ["fr-FR", { city: "Reno", state: "NV", postal_code: "89501", country: "États-Unis" }, "Reno, NV 89501, États-Unis"],
])("in %s, %o is written in its country's order", (locale, address, want) => {
  setUserLocale(locale);
  expect(formatAddress(address)).toBe(want);
});

test("the order on screen is that of printed addresses", () => {
  const layouts = readFileSync("../internal/postal/layouts.go", "utf8").matchAll(
    /^\t"[^"]*C[^"]*Z[^"]*": +["`]([A-Z\s]+)/gm,
  );
  expect(codeLastCountries).toEqual([...layouts].flatMap(([, countries = ""]) => countries.split(/\s+/)).sort());
});
