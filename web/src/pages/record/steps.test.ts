import { i18n } from "@lingui/core";
import { expect, test } from "vitest";
import { needsLines, stepsOf, unbilledFreight } from "./steps";

i18n.loadAndActivate({ locale: "en", messages: {} });

const record = (fields: object) => ({ id: "1", entity: "", etag: "", ...fields });

test.each([
  ["quote", { status: "draft" }, ["order", "send", "print"]],
  ["order", { status: "draft" }, ["confirm", "cancel"]],
  ["order", { status: "confirmed", shipment_status: "partly" }, ["ship", "invoice", "return"]],
  ["order", { status: "shipped", shipment_status: "all", invoice_status: "all" }, ["return"]],
  ["order", { status: "shipped", shipment_status: "all", invoice_status: "credited" }, ["return", "invoice"]],
  ["invoice", { status: "issued", payment_status: "open" }, ["pay", "print", "credit", "void"]],
  ["invoice", { status: "issued", payment_status: "settled", paid: { amount: "5" } }, ["print", "credit"]],
  [
    "invoice",
    { status: "issued", payment_status: "settled", paid: { amount: "9" }, balance: { amount: "-5" } },
    ["refund", "moveCredit", "print", "credit"],
  ],
  ["invoice", { status: "void", balance: { amount: "-5" } }, ["refund", "moveCredit", "print"]],
  ["order", { status: "cancelled" }, []],
  ["return_order", { status: "announced" }, ["markReceived"]],
  ["return_order", { status: "received" }, ["credit"]],
])("%s %o offers the actions %o", (entity, item, actions) => {
  expect(stepsOf(entity, record(item)).actions).toEqual(actions);
});

test.each(["invoice", "credit_note"])("a void %s has no step left", (entity) => {
  expect(stepsOf(entity, record({ status: "void" }))).toEqual({
    steps: ["Draft", "Voided"].map((label) => ({ label, state: "done" })),
    actions: ["print"],
  });
});

test.each([
  ["all", [], "open"],
  ["all", ["open"], "open"],
  ["all", ["settled", "open"], "partly"],
  ["partly", ["settled"], "partly"],
  ["all", ["settled", "settled"], "done"],
  ["all", ["credited", "open"], "open"],
])("an order that is invoiced %s, with invoices %j, has the payment state %s", (invoice_status, payments, want) => {
  const invoices = payments.map((payment_status) => ({ status: "issued", payment_status }));
  const { steps } = stepsOf("order", record({ status: "confirmed", invoice_status }), invoices.map(record));
  expect(steps.at(-1)).toEqual({ label: "Paid", state: want });
});

test("an invoice without lines can be settled, but not issued", () => {
  const blocked = (item: object) => stepsOf("invoice", record(item)).actions.filter((a) => needsLines("invoice", a));
  expect(blocked({ status: "issued", payment_status: "open" })).toEqual([]);
  expect(blocked({ status: "issued", payment_status: "settled", balance: { amount: "-5" } })).toEqual([]);
  expect(blocked({ status: "draft" })).toEqual(["issue"]);
});

test("a quote that was marked as accepted can be ordered once", () => {
  const actions = (orders?: object[]) =>
    stepsOf("quote", record({ status: "closed_accepted" }), orders?.map(record)).actions;
  expect([actions([]), actions([{}]), actions()]).toEqual([["order", "print"], ["print"], ["print"]]);
});

test("an invoiced order can be invoiced again for freight that was added", () => {
  const eur = (amount: string) => ({ amount, currency: "EUR" });
  const order = record({ status: "shipped", shipment_status: "all", invoice_status: "all", freight: eur("8.30") });
  const invoices = (...amounts: string[]) => amounts.map((n) => record({ status: "issued", freight: eur(n) }));
  expect(unbilledFreight(order, invoices("5.10"))).toEqual(eur("3.2"));
  expect(stepsOf("order", order, invoices("5.10")).actions).toEqual(["invoice", "return"]);
  expect(stepsOf("order", order, invoices("5.10", "3.20")).actions).toEqual(["return"]);
});
