import { expect, test } from "vitest";
import { totalsByCurrency } from "./today";

test("amounts in different currencies are totaled separately", () => {
  const stageTotal = (amount: string, currency: string) => ({
    stage: "Negotiation",
    count: 1,
    sum: { amount, currency },
  });
  expect(totalsByCurrency([stageTotal("10.50", "AUD"), stageTotal("99.00", "EUR"), stageTotal("0.25", "AUD")])).toEqual(
    [
      { amount: "99.00", currency: "EUR" },
      { amount: "10.75", currency: "AUD" },
    ],
  );
});
