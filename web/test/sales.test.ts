import type { Page } from "playwright-core";
import { expect } from "vitest";
import { axeViolations, holdRequests, test } from "./browser";
import type { Cluster } from "./cluster";
import { downloadedText } from "./pdf";

const getRecord = async (cluster: Cluster, entity: string, id: string) =>
  JSON.parse(await cluster.run("m1", "record", "get", entity, id, "-o", "json").catch(() => "{}")).record ?? {};

const idFromUrl = (page: Page) => page.url().split("/").at(-1) ?? "";

test("a lead is converted and its opportunity is marked as won", async ({ cluster, open }) => {
  const id = crypto.randomUUID();
  const lead = {
    id,
    last_name: "Okafor",
    company: "Pier Nine Boats",
    email: "ada@piernine.example",
    territory: "sydney",
  };
  await cluster.run("sydney", "record", "create", "lead", ...Object.entries(lead).map(([f, v]) => `${f}=${v}`));
  const page = await open("sydney");
  const release = await holdRequests(page, /\/matches$/);
  await page.goto(`/app/lead/${id}`);
  await page.getByRole("button", { name: "Convert lead…" }).click();
  await page.getByRole("dialog").getByLabel("Opportunity").fill("Ropes for 2027");
  await page.keyboard.press("Enter");
  release();
  await page.waitForURL("**/app/opportunity/*");
  await page.getByRole("button", { name: "Mark as won" }).click();
  await page.getByRole("button", { name: "Mark as won" }).waitFor({ state: "detached" });
  await expect
    .poll(async () => (await getRecord(cluster, "opportunity", idFromUrl(page))).stage, { timeout: 30_000 })
    .toBe("Closed Won");
});

test("a quote entered by keyboard is ordered, shipped, invoiced and paid", { tags: ["smoke"] }, async ({
  cluster,
  open,
}) => {
  const account = crypto.randomUUID();
  const customer = {
    id: account,
    name: "Quay Chandlers",
    territory: "sydney",
    currency: "AUD",
    payment_terms: "Net 30",
  };
  await cluster.run("sydney", "record", "create", "account", ...Object.entries(customer).map(([f, v]) => `${f}=${v}`));
  const page = await open("sydney");
  await page.goto(
    `/app/quote/new?account=${encodeURIComponent(JSON.stringify({ id: account, title: customer.name }))}`,
  );
  await expect.poll(() => page.locator("input[name=payment_terms]").inputValue(), { timeout: 30_000 }).toBe("Net 30");

  const typeKeys = async (...keys: string[]) => {
    for (const key of keys)
      await (key.length > 1 && /^(Tab|Enter|Control\+\w+)$/.test(key)
        ? page.keyboard.press(key)
        : page.keyboard.type(key));
  };
  const expectFocus = (label: string) =>
    expect
      .poll(() => page.evaluate(() => document.activeElement?.getAttribute("aria-label")), { timeout: 30_000 })
      .toBe(label);
  await page.getByRole("button", { name: "Add line" }).press("Enter");
  await expectFocus("Product, line 1");
  await typeKeys("Staplers", "Enter");
  await expectFocus("Quantity, line 1");
  await typeKeys("12", "Tab", "3.35", "Tab", "10", "Tab", "20", "Enter");
  await expectFocus("Product, line 2");
  await typeKeys("Delivery to the roof", "Tab", "1", "Tab", "99.50");
  await page.getByLabel("Totals").getByText("A$162.82").waitFor(); // 36.18 + 99.50, plus 20% tax
  expect(await axeViolations(page)).toEqual([]);
  await typeKeys("Control+Enter");

  await page.getByRole("button", { name: "Accept and create order" }).click();
  await page.waitForURL("**/app/order/*");
  const order = idFromUrl(page);
  for (const [quantity, status] of [
    ["5", "partly"],
    ["7", "all"],
  ] as const) {
    await page.getByRole("button", { name: "Create shipment…" }).click();
    const dialog = page.getByRole("dialog");
    expect(await dialog.getByLabel("Quantity: Delivery").inputValue()).toBe(status === "all" ? "0" : "1");
    await dialog.getByLabel("Quantity: Staplers").fill(quantity);
    await dialog.getByLabel("Carrier").fill("Post");
    await page.keyboard.press("Enter");
    await dialog.waitFor({ state: "detached" });
    await expect
      .poll(async () => (await getRecord(cluster, "order", order)).shipment_status, { timeout: 30_000 })
      .toBe(status);
  }

  await page.getByRole("button", { name: "Create invoice…" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Issue and collect payment…" }).click();
  await page.getByRole("button", { name: "Save payment" }).click();
  await page.waitForURL("**/app/invoice/*");
  const invoice = idFromUrl(page);
  await page.getByRole("button", { name: "Record payment…" }).waitFor({ state: "detached" });
  await expect
    .poll(async () => (await getRecord(cluster, "invoice", invoice)).balance, { timeout: 30_000 })
    .toEqual({ amount: "0.00", currency: "AUD" });
  await page.locator("main a[href^='/app/payment/']").first().waitFor();

  expect(await downloadedText(page, page.getByRole("link", { name: "Print" }))).toMatch(/20% tax on A?\$135.68/);
  expect(await axeViolations(page)).toEqual([]);
});

test("a product code is recognized, and an order is invoiced for an earlier day, returned and credited", async ({
  cluster,
  open,
}) => {
  const [account, order] = [crypto.randomUUID(), crypto.randomUUID()];
  const create = (...args: string[]) => cluster.run("sydney", "record", "create", ...args);
  await create("product", "name=Oar lock", "code=OAR-7", "unit_price=10 AUD");
  await create("account", `id=${account}`, "name=Oar Traders", "territory=sydney", "currency=AUD");
  await create("order", `id=${order}`, `account=${account}`, "order_date=2025-12-01", "status=confirmed");
  const page = await open("sydney");
  const dialog = page.getByRole("dialog");
  const click = (name: string) => page.getByRole("button", { name, exact: true }).click();
  await page.goto(`/app/order/${order}`);
  await page.getByRole("button", { name: "Cancel order…" }).waitFor();
  await click("Edit lines");
  await page.getByLabel("Product, line 1").first().fill("OAR-7");
  await page.getByRole("option", { name: /Oar lock OAR-7 · .*10\.00/ }).waitFor();
  await page.keyboard.press("Tab");
  await page.keyboard.type("5");
  await page.getByLabel("Totals").getByText("50.00").first().waitFor();
  await click("Save lines");
  await click("Create shipment…");
  await dialog.getByLabel("Quantity: Oar lock").fill("3");
  await click("Create shipment");

  await click("Create invoice…");
  await dialog.getByLabel("Invoice date").fill("2025-12-31");
  await click("Save as draft");
  await page.waitForURL("**/app/invoice/*");
  expect(await getRecord(cluster, "invoice", idFromUrl(page))).toMatchObject({
    status: "draft",
    invoice_date: "2025-12-31",
  });
  await click("Mark as issued");
  await dialog.getByRole("button", { name: "Mark as issued" }).click();
  await page.getByRole("button", { name: "Void…" }).waitFor();

  await page.goto(`/app/order/${order}`);
  await click("Create return…");
  await dialog.getByLabel("Quantity: Oar lock").fill("4");
  await click("Create return");
  await dialog.getByText("You cannot return more than was shipped.").waitFor();
  await dialog.getByLabel("Quantity: Oar lock").fill("2");
  await click("Create return");
  await page.waitForURL("**/app/return_order/*");
  await click("Mark as received");
  await page.getByText("Left to credit: 2 × Oar lock").waitFor();
  await click("Create credit note…");
  expect(await dialog.getByLabel("Quantity: Oar lock").inputValue()).toBe("2");
  await click("Issue credit note");
  await page.waitForURL("**/app/credit_note/*");
  await click("Void…");
  await dialog.getByRole("button", { name: /^Void CN/ }).click();
  await page.getByText("Voided").waitFor();
});
