import { i18n } from "@lingui/core";
import type { Item, Money } from "../../api/types";
import type { Step } from "../../ui/StepBar";
import { isRefundDue } from "../../ui/status";

export type Action =
  | "send"
  | "order"
  | "confirm"
  | "ship"
  | "invoice"
  | "return"
  | "issue"
  | "pay"
  | "refund"
  | "moveCredit"
  | "credit"
  | "markDelivered"
  | "markShipped"
  | "markReceived"
  | "void"
  | "cancel"
  | "print";

const stateOf = (status: unknown): Step["state"] => (status === "partly" ? "partly" : status ? "done" : "open");

const amountOf = (value: unknown) => Number((value as Money | undefined)?.amount ?? 0);

const isZero = (value: unknown) => amountOf(value) === 0;

// unbilledFreight returns the freight that was added to an order after it was invoiced, if any. It has the same rules as
// crm/sales/freight.go.
export function unbilledFreight(order: Item, invoices: Item[] = []): Money | undefined {
  const active = invoices.filter((i) => i.status !== "void" && i.payment_status !== "credited");
  if (active.length === 0 || active.some((i) => i.imported) || order.status === "invoiced") return undefined;
  const rest = Number(active.reduce((sum, i) => sum - amountOf(i.freight), amountOf(order.freight)).toFixed(4));
  return rest > 0 ? { ...(order.freight as Money), amount: String(rest) } : undefined;
}

// needsLines reports whether an action requires the document to have a line. An imported invoice may have only a total.
export const needsLines = (entity: string, action: Action): boolean =>
  action === "credit"
    ? entity !== "invoice"
    : !["pay", "refund", "moveCredit", "markDelivered", "void", "cancel", "print"].includes(action);

// paymentState returns how much of an order is paid. It is paid in full only once it is invoiced in full.
function paymentState(invoices: Item[], invoiced: Step["state"]): Step["state"] {
  const issued = invoices.filter((i) => i.status !== "void" && i.payment_status !== "credited");
  if (!issued.some((i) => i.status === "issued" && i.payment_status !== "open")) return "open";
  return invoiced === "done" && issued.every((i) => i.status === "issued" && i.payment_status === "settled")
    ? "done"
    : "partly";
}

// stepsOf returns a document's steps and its available actions, the most likely action first. successors are the
// orders of a quote or the invoices of an order, or undefined if they are unknown. returnCredit says how much of a return
// is credited, if that is known.
export function stepsOf(
  entity: string,
  item: Item,
  successors?: Item[],
  returnCredit?: Step["state"],
): { steps: Step[]; actions: Action[] } {
  const status = String(item.status ?? "");
  const step = (label: string, state: boolean | Step["state"]): Step => ({
    label,
    state: typeof state === "string" ? state : state ? "done" : "open",
  });
  const draftStep = step(i18n.t("Draft"), true);
  const refund: Action[] = isRefundDue(entity, item) ? ["refund", "moveCredit"] : [];
  if (status === "void") return { steps: [draftStep, step(i18n.t("Voided"), true)], actions: [...refund, "print"] };
  switch (entity) {
    case "quote": {
      const closed = status.startsWith("closed");
      const awaitsOrder = status === "closed_accepted" && successors?.length === 0; // the user set the status
      return {
        steps: [
          draftStep,
          step(i18n.t("Sent"), status !== "draft"),
          step(i18n.t("Accepted"), status === "closed_accepted"),
        ],
        actions:
          closed && !awaitsOrder ? ["print"] : status === "draft" ? ["order", "send", "print"] : ["order", "print"],
      };
    }
    case "order": {
      if (status === "cancelled") return { steps: [draftStep, step(i18n.t("Canceled"), true)], actions: [] };
      const unconfirmed = ["draft", "open", "on_hold"].includes(status);
      const shippedState = stateOf(item.shipment_status);
      const lacksFreight = item.invoice_status === "all" && unbilledFreight(item, successors);
      const invoicedState = status === "invoiced" ? "done" : lacksFreight ? "partly" : stateOf(item.invoice_status);
      const actions: Action[] = [];
      if (unconfirmed) actions.push("confirm");
      const released = !unconfirmed && item.approval !== "waiting";
      if (released && shippedState !== "done" && status === "confirmed") actions.push("ship");
      if (released && invoicedState !== "done") actions.push("invoice");
      if (shippedState !== "open") actions.push("return");
      if (released && item.invoice_status === "credited") actions.push("invoice");
      if ((unconfirmed || status === "confirmed") && !item.shipment_status && !item.invoice_status)
        actions.push("cancel");
      return {
        steps: [
          item.quote ? step(i18n.t("Quoted"), true) : draftStep,
          step(i18n.t("Confirmed"), !unconfirmed),
          step(
            i18n.t("Shipped"),
            shippedState === "open" && ["shipped", "delivered", "invoiced"].includes(status) ? "done" : shippedState,
          ),
          step(i18n.t("Invoiced"), invoicedState),
          ...(successors ? [step(i18n.t("Paid"), paymentState(successors, invoicedState))] : []),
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
    case "return_order": {
      if (status === "cancelled") return { steps: [], actions: [] };
      const received = status === "received";
      return {
        steps: [
          step(i18n.t("Requested"), true),
          step(i18n.t("Received"), received),
          ...(returnCredit ? [step(i18n.t("Credited"), returnCredit)] : []),
        ],
        actions: !received ? ["markReceived"] : returnCredit === "done" ? [] : ["credit"],
      };
    }
    case "invoice": {
      const credited = item.payment_status === "credited";
      const paid = item.payment_status === "partly_paid" ? "partly" : item.payment_status === "settled" || credited;
      const issued = status === "issued";
      const reverse: Action[] = isZero(item.paid) && isZero(item.credited) ? ["credit", "void"] : ["credit"];
      return {
        steps: [
          draftStep,
          step(i18n.t("Issued"), issued),
          step(credited ? i18n.t("Credited") : i18n.t({ id: "choice/Paid", message: "Paid" }), issued && paid),
        ],
        actions: issued
          ? paid === true || refund.length > 0
            ? [...refund, "print", ...reverse]
            : ["pay", "print", ...reverse]
          : status === "draft"
            ? ["issue", "print"]
            : ["print"],
      };
    }
    case "credit_note":
      return {
        steps: [draftStep, step(i18n.t("Issued"), status === "issued")],
        actions: status === "draft" ? ["issue", "print"] : ["print", "void"],
      };
    default:
      return { steps: [], actions: [] };
  }
}
