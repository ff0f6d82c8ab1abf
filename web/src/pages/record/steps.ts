import { i18n } from "@lingui/core";
import type { Item, Option } from "../../api/types";

// A Step is how far a document is on its way to the money.
export interface Step {
  label: string;
  state: "done" | "partly" | "open";
}

export type Action =
  | "send"
  | "order"
  | "confirm"
  | "ship"
  | "invoice"
  | "return"
  | "issue"
  | "pay"
  | "credit"
  | "arrive"
  | "leave"
  | "print"
  | "quote"
  | "win";

const much = (status: unknown): Step["state"] => (status === "partly" ? "partly" : status ? "done" : "open");

// stepsOf are the steps of a document and what can be done now, the likeliest first.
export function stepsOf(entity: string, item: Item, stages: Option[] = []): { steps: Step[]; actions: Action[] } {
  const status = String(item.status ?? "");
  const step = (label: string, state: boolean | Step["state"]): Step => ({
    label,
    state: typeof state === "string" ? state : state ? "done" : "open",
  });
  const draft = step(i18n.t("Written"), true);
  switch (entity) {
    case "opportunity": {
      const way = stages.filter((s) => s.value !== "Closed Lost");
      const at = way.findIndex((s) => s.value === item.stage);
      return {
        steps:
          at < 0 ? [] : way.map((s, i) => step(s.label ?? s.value, i < at || (s.value === "Closed Won" && i === at))),
        actions: at < 0 || item.stage === "Closed Won" ? [] : ["win", "quote"],
      };
    }
    case "quote": {
      const closed = status.startsWith("closed");
      return {
        steps: [
          draft,
          step(i18n.t("With the customer"), status !== "draft"),
          step(i18n.t("Accepted"), status === "closed_accepted"),
        ],
        actions: closed ? ["print"] : status === "draft" ? ["order", "send", "print"] : ["order", "print"],
      };
    }
    case "order": {
      if (status === "cancelled") return { steps: [draft, step(i18n.t("Cancelled"), true)], actions: [] };
      const before = ["draft", "open", "on_hold"].includes(status);
      const shipped = much(item.shipment_status);
      const invoiced = status === "invoiced" ? "done" : much(item.invoice_status);
      const next: Action[] = [];
      if (before) next.push("confirm");
      if (!before && shipped !== "done" && status === "confirmed") next.push("ship");
      if (!before && invoiced !== "done") next.push("invoice");
      if (shipped !== "open") next.push("return");
      return {
        steps: [
          draft,
          step(i18n.t("Confirmed"), !before),
          step(
            i18n.t("Shipped"),
            shipped === "open" && ["shipped", "delivered", "invoiced"].includes(status) ? "done" : shipped,
          ),
          step(i18n.t("Invoiced"), invoiced),
        ],
        actions: next,
      };
    }
    case "shipment":
      return {
        steps: [
          step(i18n.t("Packed"), status !== "draft"),
          step(i18n.t("On its way"), ["in_transit", "delivered"].includes(status)),
          step(i18n.t("Delivered"), status === "delivered"),
        ],
        actions: status === "ready" ? ["leave"] : status === "in_transit" ? ["arrive"] : [],
      };
    case "invoice": {
      const paid = item.payment_status === "partly_paid" ? "partly" : item.payment_status === "settled";
      const issued = status === "issued";
      return {
        steps: [draft, step(i18n.t("Issued"), issued), step(i18n.t("Paid"), issued && paid)],
        actions: issued
          ? paid === true
            ? ["print", "credit"]
            : ["pay", "print", "credit"]
          : status === "draft"
            ? ["issue", "print"]
            : ["print"],
      };
    }
    case "credit_note":
      return {
        steps: [draft, step(i18n.t("Issued"), status === "issued")],
        actions: status === "draft" ? ["issue", "print"] : ["print"],
      };
    default:
      return { steps: [], actions: [] };
  }
}
