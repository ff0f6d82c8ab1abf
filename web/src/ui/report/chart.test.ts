import { i18n } from "@lingui/core";
import { expect, test } from "vitest";
import { comparisonText } from "./chart";

i18n.loadAndActivate({ locale: "en", messages: {} });
const money = (amount: string, currency = "EUR") => ({ amount, currency });

test.each([
  [money("50"), money("100"), true, "-50% vs. previous period (€100.00)"],
  [money("0.1"), money("100"), true, "-99.9% vs. previous period (€100.00)"],
  [null, money("100"), true, "-100% vs. previous period (€100.00)"],
  [null, "4.5", false, "Previous period: 4.5"],
  [money("50", "AUD"), money("100"), true, "Previous period: €100.00"],
  [money("50"), null, true, ""],
  [3, 0, true, "Previous period: 0"],
])("%j after %j", (current, previous, isSum, want) => {
  expect(comparisonText(current, previous, isSum)).toBe(want);
});
