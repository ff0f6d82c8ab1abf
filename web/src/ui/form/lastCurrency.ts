import type { Fields } from "../../api/records";
import type { Money } from "../../api/types";

const storageKey = "tradepost.lastCurrency";

// lastCurrency returns the currency of the last amount in a record that was created in this browser, or "".
export const lastCurrency = (): string => localStorage.getItem(storageKey) ?? "";

// rememberCurrency stores the currency of the first amount among a new record's API values, if there is one.
export function rememberCurrency(values: Fields) {
  const currency = Object.values(values)
    .map((value) => (value as Money | null)?.currency)
    .find(Boolean);
  try {
    if (currency) localStorage.setItem(storageKey, currency);
  } catch {
    // Full storage must not make a saved record look like a failed one.
  }
}
