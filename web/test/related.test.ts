import type { Page } from "playwright-core";
import { expect, onTestFinished } from "vitest";
import { axeViolations, signIn, test } from "./browser";
import { startCluster } from "./cluster";

async function checkPage(page: Page, name: string) {
  const path = process.env.SCREENSHOTS && `${process.env.SCREENSHOTS}/paths-${name}.png`;
  await page.screenshot({ path, animations: "disabled" }); // also finishes the transitions
  expect(await axeViolations(page)).toEqual([]);
}

// It has its own cluster, because it changes the schema.
test("an admin imports a reference table and filters by it, by related records and by two fields", async ({
  browser,
}) => {
  const [cluster, stop] = await startCluster(1, 3);
  onTestFinished(stop);
  await cluster.addUser("ana@example.com", "Ana Reis", "--role", "admin");
  for (const [name, required] of [
    ["Harbor Tools", "2026-03-09"],
    ["Quay Paints", "2026-03-02"],
  ]) {
    const id = crypto.randomUUID();
    await cluster.run(
      "m1",
      "record",
      "create",
      "account",
      `id=${id}`,
      `name=${name}`,
      "billing_address.postal_code=00042",
    );
    await cluster.run(
      "m1",
      "record",
      "create",
      "order",
      `account=${id}`,
      "order_date=2026-03-02",
      `required_date=${required}`,
    );
  }
  const page = await signIn(browser, cluster.at("m1"), "ana@example.com");
  const choose = async (label: string, option: string, search?: string) => {
    const input = page.getByRole("combobox", { name: label, exact: true }).last();
    await (search ? input.fill(search) : input.click());
    await page.getByRole("option", { name: option, exact: true }).click();
  };

  await page.goto("/app/insights/reference-tables");
  await page.getByRole("button", { name: "Import a table" }).click();
  const buffer = Buffer.from("ZIP,Median income\n00042,61000\n00043,48000\n00043,49000\n");
  await page.locator("input[type=file]").setInputFiles({ name: "zip.csv", mimeType: "text/csv", buffer });
  await choose("Joined to", "Account: Billing address: Postal code", "account postal");
  await page.getByRole("textbox", { name: "Name" }).fill("Demographics");
  const submit = page.getByRole("dialog").getByRole("button", { name: "Import", exact: true });
  await submit.click();
  await page.getByText('"00043" in lines 3 and 4').waitFor();
  await checkPage(page, "import");
  await page.getByRole("checkbox", { name: "Keep the first row" }).check();
  await submit.click();
  await page.getByText("Rows created: 2,").waitFor();
  await checkPage(page, "tables");

  await page.getByRole("table").getByRole("link", { name: "2", exact: true }).first().click();
  await page.getByRole("link", { name: "Harbor Tools" }).waitFor();
  await page.getByRole("button", { name: "Demographics: ZIP is not empty" }).click();
  await page.getByRole("button", { name: "Add condition" }).click();
  await choose("Field", "Related: Orders", "related orders");
  await choose("Operator for Related: Orders", "none");
  await page.getByRole("button", { name: "Add condition" }).first().click();
  await choose("Field", "Order date", "order date");
  await choose("Operator for Order date", "is before");
  await page.getByRole("button", { name: "Use a field" }).click();
  await choose("Value for Order date", "Requested delivery date", "requested");
  expect(await page.getByRole("textbox", { name: "Filter expression" }).inputValue()).toBe(
    "demographics.zip != null && !exists(order, order_date < required_date)",
  );
  await page.waitForURL(/required_date/);
  await page.getByRole("link", { name: "Harbor Tools" }).waitFor({ state: "detached" });
  await page.getByRole("link", { name: "Quay Paints" }).waitFor();
  await checkPage(page, "filter");
});
