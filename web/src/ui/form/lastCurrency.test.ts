import { expect, test, vi } from "vitest";
import { lastCurrency, rememberCurrency } from "./lastCurrency";

test("the last currency is kept until a record has another", () => {
  const stored = new Map<string, string>();
  vi.stubGlobal("localStorage", { getItem: stored.get.bind(stored), setItem: stored.set.bind(stored) });
  expect(lastCurrency()).toBe("");
  rememberCurrency({ name: "Pallets", amount: { amount: "1200", currency: "CHF" } });
  rememberCurrency({ name: "Acme", phone: null });
  expect(lastCurrency()).toBe("CHF");
  rememberCurrency({ amount: { amount: "5", currency: "USD" } });
  expect(lastCurrency()).toBe("USD");
});
