import { expect, test } from "vitest";
import { settingsPages } from "../../ui/settingsPages";
import { settingsDescriptions } from "./descriptions";

test("every settings page has a description", () => {
  expect(Object.keys(settingsDescriptions())).toEqual(settingsPages().map((page) => page.to));
});
