import { i18n } from "@lingui/core";
import type { Item, Option } from "../../api/types";

// Step is one stage in the progress of a document.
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
  | "markDelivered"
  | "markShipped"
  | "print"
  | "quote"
  | "win";

const stateOf = (status: unknown): Step["state"] => (status === "partly" ? "partly" : status ? "done" : "open");

// stepsOf returns a document's steps and its available actions, the most likely action first.
export function stepsOf(entity: string, item: Item, stages: Option[] = []): { steps: Step[]; actions: Action[] } {
  const status = String(item.status ?? "");
  const step = (label: string, state: boolean | Step["state"]): Step => ({
    label,
    state: typeof state === "string" ? state : state ? "done" : "open",
  });
  const draftStep = step(i18n.t("Draft"), true);
  if (status === "void") return { steps: [draftStep, step(i18n.t("Voided"), true)], actions: ["print"] };
  switch (entity) {
    case "opportunity": {
      const pipeline = stages.filter((s) => s.value !== "Closed Lost");
      const stageIndex = pipeline.findIndex((s) => s.value === item.stage);
      return {
        steps:
          stageIndex < 0
            ? []
            : pipeline.map((s, i) =>
                step(s.label ?? s.value, i < stageIndex || (s.value === "Closed Won" && i === stageIndex)),
              ),
        actions: stageIndex < 0 || item.stage === "Closed Won" ? [] : ["win", "quote"],
      };
    }
    case "quote": {
      const closed = status.startsWith("closed");
      return {
        steps: [
          draftStep,
          step(i18n.t("Sent"), status !== "draft"),
          step(i18n.t("Accepted"), status === "closed_accepted"),
        ],
        actions: closed ? ["print"] : status === "draft" ? ["order", "send", "print"] : ["order", "print"],
      };
    }
    case "order": {
      if (status === "cancelled") return { steps: [draftStep, step(i18n.t("Canceled"), true)], actions: [] };
      const unconfirmed = ["draft", "open", "on_hold"].includes(status);
      const shippedState = stateOf(item.shipment_status);
      const invoicedState = status === "invoiced" ? "done" : stateOf(item.invoice_status);
      const actions: Action[] = [];
      if (unconfirmed) actions.push("confirm");
      if (!unconfirmed && shippedState !== "done" && status === "confirmed") actions.push("ship");
      if (!unconfirmed && invoicedState !== "done") actions.push("invoice");
      if (shippedState !== "open") actions.push("return");
      return {
        steps: [
          draftStep,
          step(i18n.t("Confirmed"), !unconfirmed),
          step(
            i18n.t("Shipped"),
            shippedState === "open" && ["shipped", "delivered", "invoiced"].includes(status) ? "done" : shippedState,
          ),
          step(i18n.t("Invoiced"), invoicedState),
        ],
        actions,
      };
    }
    case "shipment":
      return {
        steps: [
          step(i18n.t("Packed"), status !== "draft"),
          step(i18n.t("In transit"), ["in_transit", "delivered"].includes(status)),
          step(i18n.t("Delivered"), status === "delivered"),
        ],
        actions: status === "ready" ? ["markShipped"] : status === "in_transit" ? ["markDelivered"] : [],
      };
    case "invoice": {
      const paid = item.payment_status === "partly_paid" ? "partly" : item.payment_status === "settled";
      const issued = status === "issued";
      return {
        steps: [draftStep, step(i18n.t("Issued"), issued), step(i18n.t("Paid"), issued && paid)],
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
        steps: [draftStep, step(i18n.t("Issued"), status === "issued")],
        actions: status === "draft" ? ["issue", "print"] : ["print"],
      };
    default:
      return { steps: [], actions: [] };
  }
}
