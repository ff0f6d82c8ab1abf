import { expect, onTestFailed, onTestFinished } from "vitest";
import { axeViolations, newPageAt, test } from "./browser";
import { password, startEmptyInstall } from "./cluster";
import { downloadedText } from "./pdf";

test("taxes and numbers are set up, and a missing address is entered while issuing", async ({ browser }) => {
  const { node, link, stop } = await startEmptyInstall();
  onTestFinished(stop);
  const page = await newPageAt(browser, node, { language: "en-GB" });
  onTestFailed(async () => console.error(await page.locator("body").ariaSnapshot()));
  const click = (name: string) => page.getByRole("button", { name, exact: true }).click();
  const checkPage = async (name: string) => {
    expect.soft(await axeViolations(page)).toEqual([]);
    if (process.env.SCREENSHOTS) await page.screenshot({ path: `${process.env.SCREENSHOTS}/invoices-${name}.png` });
  };
  await page.goto(link);
  await page.getByLabel("Full name").fill("Grace Holt");
  await page.getByLabel("Email").fill("grace@example.com");
  await page.getByLabel("New password").fill(password);
  await click("Create account");
  await page.getByLabel("Company name").fill("Harbour Tools Ltd");
  await page.getByRole("combobox", { name: "Currency" }).fill("GBP");
  await page.getByRole("option", { name: "GBP" }).click();
  await click("Finish setup");

  await page.getByRole("link", { name: "Add your tax rates" }).click();
  for (const [name, rate] of Object.entries({ Standard: "20", Reduced: "5" })) {
    await page.getByLabel("Tax name").fill(name);
    await page.getByLabel("Rate (%)").fill(rate);
    await page.keyboard.press("Enter");
    await page.getByRole("rowheader", { name }).waitFor();
  }
  await checkPage("taxes");
  await page.goto("/app/admin/series");
  await click("Edit: Invoice");
  await page.getByLabel("Number format").fill("HT/{0000}");
  await page.getByLabel("Starting number").fill("42");
  await checkPage("numbers");
  await click("Save");
  await page.getByRole("cell", { name: "HT/{0000}" }).waitFor();

  await page.goto("/app/account/new");
  await page.locator("[name=name]").fill("Marlbeck Tiles");
  await page.keyboard.press("Enter");
  await page.getByRole("heading", { name: "Marlbeck Tiles" }).waitFor();
  const account = JSON.stringify({ id: page.url().split("/").at(-1), title: "Marlbeck Tiles" });
  await page.goto(`/app/quote/new?account=${encodeURIComponent(account)}`);
  for (const n of [1, 2]) {
    await click("Add line");
    await page.getByLabel(`Product, line ${n}`).first().fill(`Item ${n}`);
    await page.getByLabel(`Unit price, line ${n}`).fill("100");
  }
  await page.getByLabel("Tax rate, line 2").selectOption("Reduced");
  await page.getByLabel("Totals").getByText("£225.00").waitFor();
  await checkPage("lines");
  await click("Save");
  await click("Accept and create order");
  await click("Create invoice…");
  const dialog = page.getByRole("dialog");
  const address = dialog.getByRole("group", { name: "Billing address" });
  await address.getByLabel("Street").fill("10 High St");
  await address.getByLabel("City").fill("Leeds");
  await checkPage("warnings");
  await dialog.getByRole("button", { name: "Issue invoice" }).click();
  await page.waitForURL("**/app/invoice/*");
  const text = await downloadedText(page, page.getByRole("link", { name: "Print" }));
  for (const part of ["Invoice HT/0042", "10 High St", "Net 30", "Reduced: 5% tax on £100.00", "£225.00"])
    expect(text).toContain(part);
  await checkPage("invoice");
});
