import type { Page } from "playwright-core";
import { expect } from "vitest";
import { barriers, hold, test } from "./browser";
import type { Cluster } from "./cluster";

const record = async (cluster: Cluster, entity: string, id: string) =>
  JSON.parse(await cluster.run("m1", "record", "get", entity, id, "-o", "json").catch(() => "{}")).record ?? {};

const idIn = (page: Page) => page.url().split("/").at(-1) ?? "";

test("from the lead to the deal that is won", async ({ cluster, open }) => {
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
  const release = await hold(page, /\/likenesses$/);
  await page.goto(`/app/lead/${id}`);
  await page.getByRole("button", { name: "Make it a customer…" }).click();
  await page.getByRole("dialog").getByLabel("Opportunity").fill("Ropes for 2027");
  await page.keyboard.press("Enter");
  release();
  await page.waitForURL("**/app/opportunity/*");
  await page.getByRole("button", { name: "It is won" }).click();
  await page.getByRole("button", { name: "It is won" }).waitFor({ state: "detached" });
  await expect
    .poll(async () => (await record(cluster, "opportunity", idIn(page))).stage, { timeout: 30_000 })
    .toBe("Closed Won");
});

test("from a quote that is typed by keyboard to the money", { tags: ["smoke"] }, async ({ cluster, open }) => {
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
  await expect.poll(() => page.getByLabel("Payment terms").inputValue(), { timeout: 30_000 }).toBe("Net 30");

  const type = async (...keys: string[]) => {
    for (const key of keys)
      await (key.length > 1 && /^(Tab|Enter|Control\+\w+)$/.test(key)
        ? page.keyboard.press(key)
        : page.keyboard.type(key));
  };
  const at = (label: string) =>
    expect
      .poll(() => page.evaluate(() => document.activeElement?.getAttribute("aria-label")), { timeout: 30_000 })
      .toBe(label);
  await page.getByRole("button", { name: "Add a line" }).press("Enter");
  await at("Product, line 1");
  await type("Staplers", "Enter");
  await at("Quantity, line 1");
  await type("12", "Tab", "3.35", "Tab", "10", "Tab", "20", "Enter");
  await at("Product, line 2");
  await type("Delivery to the roof", "Tab", "1", "Tab", "99.50");
  await page.getByLabel("What it comes to").getByText("A$162.82").waitFor(); // 36.18 + 99.50, and 20 % of it
  expect(await barriers(page)).toEqual([]);
  await type("Control+Enter");

  await page.getByRole("button", { name: "Accepted: make the order" }).click();
  await page.waitForURL("**/app/order/*");
  const order = idIn(page);
  for (const [count, how] of [
    ["5", "partly"],
    ["7", "all"],
  ] as const) {
    await page.getByRole("button", { name: "Ship…" }).click();
    const dialog = page.getByRole("dialog");
    expect(await dialog.getByLabel("How many: Delivery").inputValue()).toBe(how === "all" ? "0" : "1");
    await dialog.getByLabel("How many: Staplers").fill(count);
    await dialog.getByLabel("Carrier").fill("Post");
    await page.keyboard.press("Enter");
    await dialog.waitFor({ state: "detached" });
    await expect
      .poll(async () => (await record(cluster, "order", order)).shipment_status, { timeout: 30_000 })
      .toBe(how);
  }

  await page.getByRole("button", { name: "Invoice…" }).click();
  await page.getByRole("button", { name: "Make it: Invoice" }).click();
  await page.waitForURL("**/app/invoice/*");
  const invoice = idIn(page);
  await page.getByRole("button", { name: "Enter a payment…" }).click();
  await page.getByRole("button", { name: "Enter the payment" }).click();
  await page.getByRole("button", { name: "Enter a payment…" }).waitFor({ state: "detached" });
  await expect
    .poll(async () => (await record(cluster, "invoice", invoice)).balance, { timeout: 30_000 })
    .toEqual({ amount: "0.00", currency: "AUD" });

  await page.getByRole("link", { name: "Print" }).click();
  await page.getByRole("article", { name: "Invoice" }).getByText("20 % tax on A$135.68").waitFor();
  expect(await barriers(page)).toEqual([]);
});
