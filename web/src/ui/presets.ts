import { i18n } from "@lingui/core";
import type { Entity } from "../api/types";
import { isoDate } from "./dates";
import { unallocatedPayments, unpaidInvoices, unshippedOrders, wonDeals } from "./status";

// A Preset is a ready-made view. Unlike that of a saved view, its filter depends on the user and the date.
export interface Preset {
  id: string;
  label: string;
  filter: string;
  sort: string;
}

// presetsOf returns the ready-made views of an entity for the user with the given ID. It leaves out those that use
// a field which the user cannot see.
export function presetsOf(entity: Entity, userID: string | undefined, now = new Date()): Preset[] {
  const fields = new Set(entity.fields.filter((f) => !f.retired).map((f) => f.name));
  if (!userID) fields.delete("owner");
  return (definitions(entity, userID, now)[entity.name]?.() ?? [])
    .map(([id, label, filter, sort]) => ({ id, label, filter, sort }))
    .filter((p) => fieldsIn(`${p.filter} ${p.sort}`).every((name) => fields.has(name)));
}

const fieldsIn = (text: string): string[] =>
  text.replace(/"[^"]*"|\.\w+|\b(?:in|null|true|date|timestamp|id|created_at)\b/g, "").match(/[a-z_]+/g) ?? [];

type Definition = [id: string, label: string, filter: string, sort: string];

function definitions(entity: Entity, userID: string | undefined, now: Date): Record<string, () => Definition[]> {
  const mine = `owner == "${userID}"`;
  const today = `date("${isoDate(now)}")`;
  const thisMinute = `timestamp("${now.toISOString().slice(0, 16)}:00Z")`; // a filter that changed on every render would refetch
  const month = (n: number) => `date("${isoDate(new Date(now.getFullYear(), now.getMonth() + n, 1))}")`;
  const thisMonth = (field: string) => `${field} >= ${month(0)} && ${field} < ${month(1)}`;
  const { open = "", unassigned = "" } = entity.work ?? {};
  return {
    account: () => [
      ["mine", i18n.t("My accounts"), mine, "name"],
      ["recent", i18n.t("Recently added"), "", "-created_at"],
    ],
    contact: () => [
      ["mine", i18n.t("My contacts"), mine, "last_name"],
      ["recent", i18n.t("Recently added"), "", "-created_at"],
    ],
    lead: () => [
      ["mine", i18n.t("My open leads"), `${mine} && ${open}`, "-created_at"],
      ["unassigned", i18n.t("Unassigned leads"), unassigned, "-created_at"],
      ["uncontacted", i18n.t("Uncontacted leads"), 'status in ["new", "assigned"]', "-created_at"],
    ],
    opportunity: () => [
      ["mine", i18n.t("My open deals"), `${mine} && ${open}`, "close_date"],
      ["open", i18n.t("Open pipeline"), open, "close_date"],
      ["closing", i18n.t("Closing this month"), `${thisMonth("close_date")} && ${open}`, "close_date"],
      ["overdue", i18n.t("Past close date"), `close_date < ${today} && ${open}`, "close_date"],
      ["won", i18n.t("Won this month"), `${thisMonth("close_date")} && ${wonDeals}`, "-close_date"],
      ["unassigned", i18n.t("Unassigned deals"), unassigned, "close_date"],
    ],
    activity: () => [
      ["mine", i18n.t("My open tasks"), `${mine} && ${open}`, "due_date"],
      ["unassigned", i18n.t("Unassigned tasks"), unassigned, "due_date"],
      ["overdue", i18n.t("Overdue tasks"), `${open} && due_date < ${today}`, "due_date"],
    ],
    case: () => [
      ["mine", i18n.t("My cases"), `${mine} && ${open}`, "resolve_by"],
      ["unassigned", i18n.t("Unassigned cases"), unassigned, "respond_by"],
      [
        "overdue",
        i18n.t("Missed a deadline"),
        `${open} && (status != "pending" && resolve_by < ${thisMinute} || responded_at == null && respond_by < ${thisMinute})`,
        "resolve_by",
      ],
      ["open", i18n.t("Open cases"), open, "resolve_by"],
    ],
    quote: () => [
      ["open", i18n.t("Open quotes"), open, "valid_until"],
      ["mine", i18n.t("My quotes"), mine, "-quote_date"],
    ],
    order: () => [
      ["mine", i18n.t("My orders"), mine, "-order_date"],
      ["to_ship", i18n.t("Orders to ship"), unshippedOrders, "required_date"],
      ["late", i18n.t("Late orders"), `${unshippedOrders} && required_date < ${today}`, "required_date"],
      [
        "to_invoice",
        i18n.t("Orders to invoice"),
        'status in ["shipped", "delivered"] && !(invoice_status in ["all", "too_much", "credited"])',
        "order_date",
      ],
    ],
    shipment: () => [["in_transit", i18n.t("Shipments in transit"), 'status == "in_transit"', "shipped_date"]],
    invoice: () => [
      ["overdue", i18n.t("Overdue invoices"), `${unpaidInvoices} && due_date < ${today}`, "due_date"],
      ["unpaid", i18n.t("Unpaid invoices"), unpaidInvoices, "due_date"],
      ["drafts", i18n.t("Draft invoices"), 'status == "draft"', "-invoice_date"],
    ],
    payment: () => [
      ["month", i18n.t("Received this month"), thisMonth("payment_date"), "-payment_date"],
      ["unallocated", i18n.t("Unallocated payments"), unallocatedPayments, "-payment_date"],
    ],
  };
}

// The default order of a list. It is never that of the IDs: those of imported records are hashes.
// A long list opens without a scan only if an index has exactly these fields, and they have one direction.
const defaultSorts: Record<string, string> = {
  account: "name",
  contact: "last_name,first_name",
  product: "name",
  user: "name",
  activity: "-at",
  quote: "-quote_date",
  order: "-order_date",
  invoice: "-invoice_date,-number",
  payment: "-payment_date",
  feedback: "-given_at",
  credit_note: "-credit_date",
  lead: "-created_at",
  opportunity: "-created_at",
  campaign: "-created_at,name",
};

// defaultSortOf returns the order of a list that the user has not sorted. Without an entry above, records that have a
// name are alphabetical, and the others newest first. An import creates many at the same time, so numbers break ties.
export function defaultSortOf(entity: Entity): string {
  const fieldNamed = (name?: string) => entity.fields.find((f) => f.name === name && !f.retired);
  const sort = defaultSorts[entity.name];
  if (sort && fieldsIn(sort).every(fieldNamed)) return sort;
  const title = fieldNamed(entity.title[0]);
  if (title?.series) return `-created_at,-${title.name}`;
  return title && ["name", "title", "code"].includes(title.name) && title.kind === "text" ? title.name : "-created_at";
}
