import { expect } from "vitest";
import { test } from "./browser";

// The as-of date excludes the records that concurrent tests create.
const asOf = new Date(Date.now() - 3 * 86_400_000).toISOString().slice(0, 10);

test("the forecast, funnel and trends drill down to the records that they count", async ({ open }) => {
  const page = await open("sydney");
  await page.goto("/app/");
  await page.getByRole("link", { name: "Insights" }).click();
  await page.getByLabel("As of").fill("2001-01-01");
  await page.getByText("Not enough data", { exact: true }).waitFor();
  await page.getByLabel("As of").fill(asOf);
  await page.getByLabel("Metric").selectOption("orders");
  await page.getByRole("region", { name: "Back-test" }).getByText("than the baseline").waitFor();
  await page.getByRole("region", { name: "Orders" }).getByText("Show data").click();
  const drillDown = async (table: string) => {
    const link = page
      .getByRole("table", { name: table })
      .getByRole("link", { name: /^([2-9]|\d\d+)$/ })
      .first();
    const count = await link.textContent();
    await link.click();
    await page.getByText(new RegExp(`^${count} records`)).waitFor();
    await page.goBack();
    return count;
  };
  await drillDown("Actual");
  expect(await page.getByLabel("Metric").inputValue()).toBe("orders");

  await page.getByRole("button", { name: "Funnel" }).click();
  const entered = await drillDown("Stages");
  await page.locator("canvas").click({ position: { x: 500, y: 18 } });
  await page.getByText(new RegExp(`^${entered} records`)).waitFor();
  await page.goBack();

  await page.getByRole("button", { name: "Trends" }).click();
  const row = page.getByRole("table", { name: "Largest increases" }).getByRole("row").nth(1);
  const product = String(await row.getByRole("cell").first().textContent());
  await row.getByRole("link").last().click();
  await page.getByRole("heading", { name: "Order lines" }).waitFor();
  await page.getByRole("row").getByText(product).first().waitFor();
});

test("a monthly target adds up over a quarter", async ({ open, cluster }) => {
  await cluster.run(
    "sydney",
    "record",
    "create",
    "user",
    "name=Ysolde Quill",
    "email=ysolde.quill@example.com",
    "site=sydney",
  );
  const page = await open("sydney");
  await page.goto("/app/insights/targets?month=2077-01&months=3");
  await page.getByRole("button", { name: "Set target" }).first().click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Salesperson").first().fill("Ysolde");
  await page.getByRole("option", { name: "Ysolde Quill" }).click();
  await dialog.getByLabel("Target per month").fill("1,500.50");
  await dialog.getByRole("button", { name: "Save" }).click();
  await page.getByRole("row", { name: "Ysolde Quill" }).getByText("4,501.50").waitFor();
});
