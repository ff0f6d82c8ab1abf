import type { Page } from "playwright-core";
import { expect } from "vitest";
import { holdRequests } from "./browser";
import { test } from "./sharedSession";

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const territory = "sydney";

// startQuote opens a new quote with one blank line. An earlier test may have left a draft.
async function startQuote(page: Page) {
  await page.goto("/app/quote/new");
  await button(page, "Discard").click();
  await button(page, "Add line").click();
}

test("an invoice with only a total is credited", async ({ page, create }) => {
  const account = await create("account", { name: "Ledger Lofts", territory });
  const invoice = await create("invoice", { account, invoice_date: "2025-12-01", status: "issued", total: "70 EUR" });
  await page.goto(`/app/invoice/${invoice}`);
  await button(page, "Create credit note…").click();
  expect(await page.getByRole("dialog").getByText("Total:").textContent()).toContain("70.00");
  await button(page, "Issue credit note").click();
  await page.waitForURL("**/app/credit_note/*");
  await page.getByLabel("Totals").getByText("70.00").first().waitFor();
});

test("a code followed by Enter chooses the product with exactly that code", async ({ page, create }) => {
  await create("product", { code: "CLEAT-M8", name: "Plain fitting" });
  await create("product", { code: "CLEAT-M8-ZN", name: "Cleat M8, zinc" });
  await startQuote(page);
  const cell = page.getByLabel("Product, line 1").first();
  await cell.fill("CLEAT-M8");
  await page.keyboard.press("Enter");
  await expect.poll(() => cell.inputValue()).toBe("Plain fitting");
});

test("pasted rows find their products even if the names exceed one filter", async ({ page, create }) => {
  await create("product", { code: "THIMBLE-4", name: "Wire thimble" });
  await startQuote(page);
  const rows = Array.from({ length: 45 }, (_, i) => `${"x".repeat(i === 0 ? 300 : 70)}${i}\t1`);
  await page
    .getByLabel("Product, line 1")
    .first()
    .evaluate(
      (cell, text) => {
        const clipboardData = new DataTransfer();
        clipboardData.setData("text/plain", text);
        cell.dispatchEvent(new ClipboardEvent("paste", { clipboardData, bubbles: true, cancelable: true }));
      },
      [...rows, "THIMBLE-4\t2"].join("\n"),
    );
  await expect.poll(() => page.getByLabel("Product, line 46").first().inputValue()).toBe("Wire thimble");
  expect(await page.getByText("No product matches").count()).toBe(45);
});

test("an order is shipped in two equal parts on one day", async ({ page, create }) => {
  const account = await create("account", { name: "Half and Half", territory });
  const order = await create("order", { account, order_date: "2025-12-01", status: "confirmed" });
  await create("order_line", { order, description: "Fenders", quantity: "20", unit_price: "5 EUR" });
  await page.goto(`/app/order/${order}`);
  for (const _ of [1, 2]) {
    await button(page, "Create shipment…").click();
    await page.getByLabel("Quantity: Fenders").fill("10");
    await button(page, "Create shipment").click();
    await page.getByRole("dialog").waitFor({ state: "detached" });
  }
  await expect.poll(() => button(page, "Create shipment…").count()).toBe(0);
});

test("saving waits for the product of a code that was just typed", async ({ page, create }) => {
  await create("product", { code: "SHACKLE-9", name: "Bow shackle", unit_price: "12.50 EUR" });
  const account = await create("account", { name: "Quick Clicks", territory, currency: "EUR" });
  const order = await create("order", { account, order_date: "2025-12-01" });
  await page.goto(`/app/order/${order}`);
  await button(page, "Edit lines").click();
  const release = await holdRequests(page, /\/v1\/product\?/);
  await page.getByLabel("Product, line 1").first().fill("SHACKLE-9");
  await button(page, "Save lines").click();
  release();
  await button(page, "Edit lines").waitFor();
  await page.getByRole("row", { name: /^Bow shackle.*12\.50/ }).waitFor();
});

test("a new order waits for its account's values, which do not replace later input", async ({ page, create }) => {
  const terms = { currency: "AUD", "billing_address.city": "Hobart" };
  const account = await create("account", { name: "Slowline Marine", territory, ...terms });
  await page.goto("/app/order/new");
  const release = await holdRequests(page, new RegExp(`/v1/account/${account}`));
  await page.getByRole("combobox", { name: "Account" }).fill("Slowline");
  await page.getByRole("option", { name: "Slowline Marine" }).click();
  await page.locator("input[name=currency]").fill("NZD");
  await page.keyboard.press("Tab");
  await button(page, "Save").click();
  release();
  await button(page, "Edit lines").waitFor();
  const order = await page.request.get(`/api/v1/order/${new URL(page.url()).pathname.split("/").at(-1)}`);
  expect(await order.json()).toMatchObject({ currency: "NZD", billing_address: { city: "Hobart" } });
});

test("an expired quote is accepted after a warning", async ({ page, create }) => {
  const account = await create("account", { name: "Second Thoughts", territory });
  const quote = await create("quote", { account, quote_date: "2025-11-01", valid_until: "2025-11-30" });
  await create("quote_line", { quote, description: "Oars", quantity: "2", unit_price: "5 EUR" });
  await page.goto(`/app/quote/${quote}`);
  await button(page, "Accept and create order").click();
  const dialog = page.getByRole("dialog");
  await dialog.getByText("This quote was valid until").waitFor();
  await dialog.getByRole("button", { name: "Accept and create order" }).click();
  await page.waitForURL("**/app/order/*");
});

test("a return is credited on an invoice that links only to the order's lines", async ({ cluster, page, create }) => {
  const account = await create("account", { name: "Monthly Billing", territory, currency: "EUR" });
  const product = await create("product", { code: "BAILER", name: "Bailer" });
  const sold = { product, quantity: "2", unit_price: "10 EUR", tax_rate: "0" };
  const order = await create("order", { account, order_date: "2025-12-01", status: "shipped" });
  const order_line = await create("order_line", { order, ...sold });
  const freight = { freight: "5 EUR", freight_tax_rate: "0" };
  const invoice = await create("invoice", { account, invoice_date: "2025-12-02", ...freight });
  await create("invoice_line", { invoice, order_line, ...sold });
  await cluster.run("sydney", "record", "update", "invoice", invoice, "status=issued");
  const return_order = await create("return_order", { order, return_date: "2025-12-03", status: "announced" });
  await create("return_order_line", { return_order, product, quantity: "2" });
  await page.goto(`/app/return_order/${return_order}`);
  await button(page, "Mark as received").click();
  await page.getByText("Left to credit: 2 × Bailer").waitFor();
  await button(page, "Create credit note…").click();
  expect(await page.getByLabel("Also refund the freight").isChecked()).toBe(false);
  await button(page, "Issue credit note").click();
  await page.waitForURL("**/app/credit_note/*");
  const { balance } = await (await page.request.get(`/api/v1/invoice/${invoice}`)).json();
  expect(balance).toEqual({ amount: "5.00", currency: "EUR" });
});
