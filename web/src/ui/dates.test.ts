import { i18n } from "@lingui/core";
import { expect, test } from "vitest";
import { formatRelativeDate, isoDate } from "./dates";
import { setUserLocale } from "./format";

i18n.loadAndActivate({ locale: "en", messages: {} });
setUserLocale("en-US");
const now = new Date(2026, 11, 29, 23, 30);

test.each([
  ["2026-12-29", "Today"],
  ["2026-12-30", "Tomorrow"],
  ["2026-12-23", "6 days ago"],
  ["2026-12-22", "12/22/2026"],
  ["2027-01-04", "In 6 days"],
  ["2027-01-05", "01/05/2027"],
  [new Date(2026, 11, 30, 0, 15).toISOString(), "Tomorrow, 12:15 AM"],
])("%s is shown as %s", (text, want) => {
  expect(formatRelativeDate(text, now).replace(/\s/g, " ")).toBe(want);
});

test("isoDate counts calendar days across the end of a year", () => {
  expect(isoDate(now, 3)).toBe("2027-01-01");
});
