import { i18n } from "@lingui/core";
import { expect, test } from "vitest";
import { parseDateText, toDateText } from "./dateText";
import { setUserLocale } from "./format";

i18n.loadAndActivate({ locale: "en", messages: {} });

test.each([
  ["en-GB", "3/4/2027", "2027-04-03"],
  ["en-US", "3/4/2027", "2027-03-04"],
  ["en-GB", "2027-03-04", "2027-03-04"],
  ["en-GB", " ", ""],
  ["en-GB", "29/2/2027", undefined],
  ["en-GB", "12/31/2027", undefined],
  ["en-GB", "3/4/27", undefined],
  ["en-US", "3/4/2027 12:05 am", "2027-03-04T00:05"],
  ["en-US", "3/4/2027 14:05 am", undefined],
  ["fr-FR", "3/4/2027 24:00", undefined],
])("in %s, '%s' means %s", (locale, text, want) => {
  setUserLocale(locale);
  expect(parseDateText(text, text.includes(":"))).toBe(want);
});

test.each(["en-US", "en-CA", "fr-FR", "sk-SK", "hu-HU", "bg-BG", "ko-KR", "ar-EG", "th-TH"])(
  "in %s, what is shown can be typed",
  (locale) => {
    setUserLocale(locale);
    for (const iso of ["2027-03-04", "2027-03-04T00:05", "2027-03-04T12:00", "2027-03-04T23:59"])
      expect(parseDateText(toDateText(iso), iso.includes("T"))).toBe(iso);
  },
);
