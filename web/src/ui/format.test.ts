import { i18n } from "@lingui/core";
import { expect, test, vi } from "vitest";
import { formatDate, formatDateTime, setUserLocale } from "./format";

function activate(locale: string, user: string, browser: string) {
  i18n.loadAndActivate({ locale, messages: {} });
  vi.stubGlobal("navigator", { languages: browser.split(",") });
  setUserLocale(user);
}

test.each([
  ["en", "", "en-GB", "31/12/2026"],
  ["en", "", "en-US", "12/31/2026"],
  ["en", "en_GB", "en-US", "31/12/2026"],
  ["en", "en", "en-GB", "31/12/2026"],
  ["en", "not a locale", "en-GB", "31/12/2026"],
  ["en", "", "de-DE,en-US", "31.12.2026"],
  ["fr", "", "en-US", "31/12/2026"],
  ["fr", "", "en-US,fr-CA", "2026-12-31"],
])("language %s, user locale '%s' and browser %s give %s", (language, user, browser, want) => {
  activate(language, user, browser);
  expect(formatDate("2026-12-31")).toBe(want);
});

test("times follow the region, and names follow the language", () => {
  activate("fr", "en-GB", "en-US");
  expect(formatDateTime(new Date(2026, 11, 31, 15, 5))).toBe("31/12/2026, 15:05");
  expect(formatDate("2026-12-31", { month: "long" })).toBe("décembre");
});
