import { i18n } from "@lingui/core";
import { expect, test } from "vitest";
import { numberFormat, setUserLocale } from "./format";
import { parseNumber } from "./inputValue";

test.each([
  ["en", "en-GB", "12,345.5", "1.850"],
  ["en", "nl-NL", "12.345,5", undefined],
  ["en", "pt-BR", "12.345,5", undefined],
  ["en", "ar-EG", "12,345.5", "1.850"],
  ["es", "es-MX", "12,345.5", "1.850"],
])("numbers in the language %s follow the region of %s", (language, region, shown, pointed) => {
  i18n.loadAndActivate({ locale: language, messages: {} });
  setUserLocale(region);
  expect(numberFormat().format(12345.5)).toBe(shown);
  expect(parseNumber(shown)).toBe("12345.5");
  expect(parseNumber("1.850")).toBe(pointed);
});
