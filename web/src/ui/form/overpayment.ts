import { i18n } from "@lingui/core";
import type { Money } from "../../api/types";
import { textOf } from "../Value";

// overpaymentCheck returns a function for one form. It returns a warning the first time that it gets an amount above
// an invoice's balance, and "" otherwise.
export function overpaymentCheck() {
  let warned = "";
  return (payment: unknown, due: unknown): string => {
    const [amount, balance] = [payment, due] as (Money | undefined)[];
    const key = JSON.stringify([amount, balance]);
    if (!balance || amount?.currency !== balance.currency || key === warned) return "";
    if (Number(amount.amount) <= Math.max(Number(balance.amount), 0)) return "";
    warned = key;
    return i18n.t("Only {balance} is due. Correct the amount, or save again to record an overpayment.", {
      balance: textOf({ id: 0, name: "balance", label: "", kind: "decimal", money: true }, balance),
    });
  };
}
