import { expect, test } from "vitest";
import { subtract } from "./taxes";

const eur = (amount: string) => ({ amount, currency: "EUR" });

test.each([
  ["119.00", "19.00", "100.00"],
  ["0.10", "0.3", "-0.20"],
  ["-5.00", "-1.00", "-4.00"],
  ["7", "2", "5"],
])("%s minus %s is %s", (a, b, difference) => {
  expect(subtract(eur(a), eur(b))).toEqual(eur(difference));
});
