import { i18n } from "@lingui/core";
import { expect, test } from "vitest";
import { overpaymentCheck } from "./overpayment";

test("each overpayment gets one warning", () => {
  i18n.loadAndActivate({ locale: "en", messages: {} });
  const check = overpaymentCheck();
  const warns = (amount: string) => check({ amount, currency: "EUR" }, { amount: "1012.00", currency: "EUR" }) !== "";
  expect(["1012", "99999", "99999", "9999"].map(warns)).toEqual([false, true, false, true]);
});
