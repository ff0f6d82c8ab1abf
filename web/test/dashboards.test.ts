import { expect, onTestFinished } from "vitest";
import type { Card } from "../src/api/reports";
import type { Item, Money, RecordRef } from "../src/api/types";
import { isoDate } from "../src/ui/dates";
import { newPageAt, test } from "./browser";
import { startCluster } from "./cluster";

// Each built-in card is computed here from the plain records, without the report engine or its filters.

type Test = (r: Item) => boolean;

interface Definition {
  entity: string;
  where: Test[];
  group?: (r: Item, account?: Item) => unknown;
  value?: (r: Item) => Money | number | undefined; // summed; by default the records are counted
  average?: boolean;
  latest?: number; // the number of groups that are shown
  unconverted?: boolean;
}

const recordsByID = new Map<string | undefined, Item>();
const linked = (r: Item, field: string) => recordsByID.get((r[field] as RecordRef | undefined)?.id) as Item;
const invoiceOf = (r: Item) => (r.invoice ? linked(r, "invoice") : r);

const now = new Date();
const day = (n: number) => isoDate(now, n);
const month = (n: number) => isoDate(new Date(now.getFullYear(), now.getMonth() + n, 1));
const dateOf = (v: unknown) => (String(v).length === 10 ? String(v) : isoDate(new Date(String(v))));
const within =
  (field: string, from: string, to: string): Test =>
  (r) =>
    r[field] !== undefined && dateOf(r[field]) >= from && dateOf(r[field]) < to;
const thisMonth = (field: string) => within(field, month(0), month(1));
const lastYear = (field: string) => within(field, month(-11), month(1));
const past = (field: string) => within(field, "", day(0));
const is =
  (field: string, ...values: string[]): Test =>
  (r) =>
    values.includes(String(r[field]));
const not =
  (test: Test): Test =>
  (r) =>
    !test(r);
const by = (field: string) => (r: Item) => r[field];
const byMonth = (field: string) => (r: Item) => `${dateOf(r[field]).slice(0, 7)}-01`;
const byAccount = (field: string) => (_: Item, account?: Item) => account?.[field];
const money = (field: string) => (r: Item) => r[field] as Money | undefined;

const open = not(is("stage", "Closed Won", "Closed Lost"));
const won = is("stage", "Closed Won");
const openCase = is("status", "new", "assigned", "pending");
const unshipped = [is("status", "open", "confirmed"), not(is("shipment_status", "all", "too_much"))];
const placed = not(is("status", "draft", "cancelled"));
const issued = is("status", "issued");
const balance = (r: Item) => Number(money("balance")(r)?.amount);
const unpaid = [issued, (r: Item) => balance(r) > 0];
const outstanding = [issued, (r: Item) => balance(r) !== 0];
const lastMonth = (field: string) => within(field, month(-1), month(0));
const amount = money("amount");
const net = (r: Item) => {
  const [total, tax] = [money("total")(r), money("tax_amount")(r)];
  return total && { ...total, amount: String(Number(total.amount) - Number(tax?.amount ?? 0)) };
};
const revenue = { entity: "order", value: net };
const issuedByMonth = (entity: string, date: string) => ({
  entity,
  value: net,
  where: [issued],
  latest: 13,
  group: byMonth(date),
});
const taxByRate = (document: string, date: string) => ({
  entity: `${document}_line`,
  value: money("amount"), // the sample has no discounts on documents, and no taxed freight
  where: [(r: Item) => issued(linked(r, document)) && lastMonth(date)(linked(r, document))],
  group: (r: Item) => [r.tax_rate && Number(r.tax_rate), r.tax_code].join(),
  unconverted: true,
});
const otherByRate = (entity: string, date: string) => ({
  entity,
  value: money("freight"),
  where: [issued, lastMonth(date), (r: Item) => r.freight !== undefined],
  group: by("freight_tax_rate"),
  unconverted: true,
});
const weighted = (r: Item) =>
  r.amount
    ? { ...(r.amount as Money), amount: String((Number((r.amount as Money).amount) * Number(r.probability)) / 100) }
    : undefined;
const monday = day(-((now.getDay() + 6) % 7));

const definitions: Record<string, Definition> = {
  "Open opportunities": { entity: "opportunity", where: [open], value: amount },
  "Won this month": { entity: "opportunity", where: [won, thisMonth("close_date")], value: amount },
  "Closing in the next 30 days": {
    entity: "opportunity",
    where: [open, within("close_date", day(0), day(31))],
    value: amount,
  },
  "Overdue opportunities": { entity: "opportunity", where: [open, past("close_date")] },
  "Opportunities by stage": { entity: "opportunity", where: [open], group: by("stage") },
  "Won by month": {
    entity: "opportunity",
    where: [won, lastYear("close_date")],
    group: byMonth("close_date"),
    value: amount,
  },
  "Forecast by month": {
    entity: "opportunity",
    where: [open, within("close_date", month(0), month(12))],
    group: byMonth("close_date"),
    value: weighted,
  },
  "Won by industry": {
    entity: "opportunity",
    where: [won, lastYear("close_date")],
    group: byAccount("industry"),
    value: amount,
  },
  "Open cases": { entity: "case", where: [openCase] },
  "Overdue cases": { entity: "case", where: [openCase, (r) => Date.parse(String(r.resolve_by)) < Date.now()] },
  "New cases this week": { entity: "case", where: [within("created_at", monday, day(7))] },
  "First response time (hours)": {
    entity: "case",
    where: [within("responded_at", day(-29), day(1))],
    value: (r) => (Date.parse(String(r.responded_at)) - Date.parse(String(r.created_at))) / 3_600_000,
    average: true,
  },
  "Open cases by priority": { entity: "case", where: [openCase], group: by("priority") },
  "Satisfaction by month": {
    entity: "feedback",
    where: [is("kind", "csat"), lastYear("given_at")],
    group: byMonth("given_at"),
    value: (r) => Number(r.score),
    average: true,
  },
  "Cases by status and priority": { entity: "case", where: [], group: (r) => `${r.status},${r.priority}` },
  "Cases by type": { entity: "case", where: [lastYear("created_at")], group: by("type") },
  "Orders to ship": { entity: "order", where: unshipped },
  "Late orders": { entity: "order", where: [...unshipped, past("required_date")] },
  "Shipments in transit": { entity: "shipment", where: [is("status", "in_transit")] },
  "Shipped this month": { entity: "shipment", where: [thisMonth("shipped_date")] },
  "Shipments by carrier": { entity: "shipment", where: [lastYear("shipped_date")], group: by("carrier") },
  "Shipments by month": { entity: "shipment", where: [lastYear("shipped_date")], group: byMonth("shipped_date") },
  "Orders by country": {
    entity: "order",
    where: [placed, lastYear("order_date")],
    group: (r) => (r.shipping_address as { country?: string } | undefined)?.country,
  },
  "New leads this month": { entity: "lead", where: [thisMonth("created_at")] },
  "Converted this month": { entity: "lead", where: [thisMonth("converted_at")] },
  "Uncontacted leads": { entity: "lead", where: [is("status", "new", "assigned")] },
  "New accounts this month": { entity: "account", where: [thisMonth("created_at")] },
  "Leads by source": { entity: "lead", where: [lastYear("created_at")], group: by("lead_source") },
  "Leads by status": { entity: "lead", where: [lastYear("created_at")], group: by("status") },
  "Leads by month": { entity: "lead", where: [lastYear("created_at")], group: byMonth("created_at") },
  "Opportunities by source": { entity: "opportunity", where: [lastYear("created_at")], group: by("lead_source") },
  "Order revenue this month": { ...revenue, where: [placed, thisMonth("order_date")] },
  "Order revenue this year": {
    ...revenue,
    where: [placed, within("order_date", `${now.getFullYear()}`, `${now.getFullYear() + 1}`)],
  },
  Receivables: { entity: "invoice", where: outstanding, value: money("balance") },
  "Overdue receivables": { entity: "invoice", where: [...unpaid, past("due_date")], value: money("balance") },
  "Order revenue by month": { ...revenue, where: [placed, lastYear("order_date")], group: byMonth("order_date") },
  "Invoiced by month": issuedByMonth("invoice", "invoice_date"),
  "Credited by month": issuedByMonth("credit_note", "credit_date"),
  "Order revenue by territory": { ...revenue, where: [placed, lastYear("order_date")], group: byAccount("territory") },
  "Order revenue by industry": { ...revenue, where: [placed, lastYear("order_date")], group: byAccount("industry") },
  "Payments by month": { entity: "payment", where: [], group: byMonth("payment_date"), value: amount, latest: 13 },
  "Unallocated payments": {
    entity: "payment",
    where: [(r) => !r.invoice],
    group: (_, account) => account?.id,
    value: amount,
  },
  "Tax invoiced by rate": taxByRate("invoice", "invoice_date"),
  "Tax credited by rate": taxByRate("credit_note", "credit_date"),
  "Other charges invoiced by rate": otherByRate("invoice", "invoice_date"),
  "Other charges credited by rate": otherByRate("credit_note", "credit_date"),
  "Invoiced by territory": {
    entity: "invoice",
    where: [issued, lastMonth("invoice_date")],
    group: byAccount("territory"),
    value: net,
  },
  "Credited by territory": {
    entity: "credit_note",
    where: [issued, lastMonth("credit_date")],
    group: (r) => linked(invoiceOf(r), "account").territory,
    value: net,
  },
  "Aged invoice balances as of today": {
    entity: "invoice",
    where: outstanding,
    group: (r, account) =>
      `${account?.id},${Math.floor((Date.parse(String(r.due_date)) - Date.parse(day(0))) / 86_400_000 / 30) * 30}`,
    value: money("balance"),
  },
};

// expectedValues returns a card's first measure by group, with amounts in euros.
function expectedValues(
  { entity, where, group, value, average, latest, unconverted }: Definition,
  records: Record<string, Item[]>,
) {
  const inEuros = (r: Item, { amount, currency }: Money) => {
    if (unconverted) return Number(amount);
    const date = String(r.close_date ?? r.order_date ?? invoiceOf(r).invoice_date ?? r.payment_date);
    const rates = records.exchange_rate?.filter((x) => x.currency === currency && String(x.valid_from) <= date) ?? [];
    const latest = rates.sort((a, b) => String(a.valid_from).localeCompare(String(b.valid_from))).at(-1);
    return Number(amount) / (currency === "EUR" ? 1 : Number(latest?.rate));
  };
  const groups = new Map<string, number[]>(group ? [] : [["", []]]);
  for (const r of records[entity]?.filter((r) => where.every((test) => test(r))) ?? []) {
    const key = String(
      group?.(
        r,
        records.account?.find((a) => a.id === (r.account as RecordRef | undefined)?.id),
      ) ?? "",
    );
    const v = value ? (value(r) ?? 0) : 1;
    groups.set(key, [...(groups.get(key) ?? []), typeof v === "object" ? inEuros(r, v) : v]);
  }
  return new Map(
    [...groups]
      .sort(([a], [b]) => b.localeCompare(a))
      .slice(0, latest)
      .map(([key, values]) => [key, values.reduce((a, b) => a + b, 0) / (average ? values.length || 1 : 1)]),
  );
}

function actualValues({ report, result }: Card): Map<string, number> {
  const groups = report.group?.split(",").length ?? 0;
  const column = (result?.columns.length ?? 0) - (report.measure ?? "count").split(",").length;
  const values = new Map<string, number>(groups ? [] : [["", 0]]);
  for (const row of result?.rows ?? []) {
    const cells = row.slice(0, groups).map((cell) => (cell as RecordRef | null)?.id ?? cell);
    const [key, v] = [
      cells.map((cell, i) => (i === 0 && report.group?.startsWith("tax_rate") && cell ? Number(cell) : cell)).join(),
      row[column],
    ];
    values.set(key, (values.get(key) ?? 0) + Number((v as Money | null)?.amount ?? v));
  }
  return values;
}

test("every built-in card equals an independent sum, in the company's currency", async ({ browser }) => {
  // Other tests keep changing the records, so this one has its own cluster.
  const [cluster, stop] = await startCluster(2, 40);
  onTestFinished(stop);
  const records: Record<string, Item[]> = {};
  for (const entity of new Set(["exchange_rate", ...Object.values(definitions).map((d) => d.entity)]))
    records[entity] = await cluster.list("m1", entity);
  for (const r of Object.values(records).flat()) recordsByID.set(r.id, r);
  expect(new Set(records.opportunity?.map((o) => (o.amount as Money).currency)).size).toBeGreaterThan(1);

  const page = await newPageAt(browser, cluster.at("m1"), { language: "en-GB" }); // weeks start on Monday
  await page.goto(cluster.signInLinks[1] ?? "");
  const checked: string[] = [];
  for (const dashboard of await cluster.list("m1", "dashboard")) {
    const response = page.waitForResponse((r) => r.url().includes(`/v1/dashboards/${dashboard.id}`));
    await page.goto(`/app/dashboards/${dashboard.id}`);
    for (const card of (await (await response).json()).cards as Card[]) {
      const { name, chart } = card.report;
      const want = expectedValues(definitions[name] as Definition, records);
      const closeTo = [...want].map(([key, value]) => [key, expect.closeTo(value, definitions[name]?.average ? 2 : 0)]); // each amount is rounded to cents
      expect.soft(Object.fromEntries(actualValues(card)), name).toEqual(Object.fromEntries(closeTo));
      expect.soft(card.result?.missing_rates, name).toBeUndefined();
      const widget = page.getByRole("listitem").filter({ has: page.getByRole("heading", { name, exact: true }) });
      if (chart === "number") {
        const shown = Number((await widget.getByRole("link").nth(1).textContent())?.replace(/[^\d.-]/g, ""));
        expect.soft(Math.abs(shown - (want.get("") ?? 0)), name).toBeLessThan(1);
      }
      if (definitions[name]?.value && !definitions[name].average)
        await page.getByText("Amounts converted to EUR").waitFor();
      checked.push(name);
    }
  }
  expect(checked.sort()).toEqual(Object.keys(definitions).sort());
  console.log(`${checked.length} cards equal their independent sums`);

  await cluster.run("m1", "record", "create", "opportunity", "name=Fish", "amount=900000 ISK", `close_date=${day(5)}`);
  await page.goto("/app/dashboards");
  const tile = page.getByRole("listitem").filter({ has: page.getByRole("heading", { name: "Open opportunities" }) });
  await tile.getByText("Records excluded because of a missing exchange rate: 1 (ISK).").waitFor();
  await page.getByRole("combobox", { name: "Currency" }).click();
  await page.getByRole("option", { name: "Show in AUD" }).click();
  await tile.getByText(/^A?\$/).waitFor();
  await page.getByText("Amounts converted to AUD").waitFor();
  await page.getByRole("combobox", { name: "Currency" }).click();
  await page.getByRole("option", { name: "Each currency separately" }).click();
  await tile.getByRole("link", { name: /ISK/ }).waitFor();
});
