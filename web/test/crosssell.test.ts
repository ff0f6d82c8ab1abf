import { expect, onTestFinished } from "vitest";
import { axeViolations, newPageAt, test } from "./browser";
import { startCluster } from "./cluster";

test("a salesperson finds rules and adds a suggested product to an order", { timeout: 240_000 }, async ({
  browser,
}) => {
  const [cluster, stop] = await startCluster(1, 90);
  onTestFinished(stop);
  const page = await newPageAt(browser, cluster.at("sydney"));
  const check = async (name: string) => {
    const path = process.env.SCREENSHOTS && `${process.env.SCREENSHOTS}/cross-sell-${name}.png`;
    await page.screenshot({ path, animations: "disabled" });
    expect(await axeViolations(page)).toEqual([]);
  };
  await page.goto(cluster.signInLinks[0] ?? "");
  await page.getByRole("heading", { name: "Home", level: 1 }).waitFor();

  await page.goto("/app/insights/cross-sell");
  await page.getByText("Better than the baseline", { exact: true }).waitFor();
  await check("rules");
  await page
    .getByRole("row", { name: /^Copy paper A4 Toner black/ })
    .getByRole("link")
    .click();
  await page.getByRole("link", { name: /^ORD-/ }).first().click();
  await page.getByRole("region", { name: "Order lines" }).getByText("Toner black").waitFor();

  const account = { id: "019b76da-a801-7329-adab-29a127995653", title: "Clarford Fabrication Pty Ltd" };
  const suggestions = page.getByRole("region", { name: "Suggested products" });
  await page.goto(`/app/account/${account.id}`);
  await suggestions
    .getByText(/^In \d+ of \d+ orders with/)
    .first()
    .waitFor();
  await check("account");

  await page.goto(`/app/order/new?account=${encodeURIComponent(JSON.stringify(account))}`);
  await suggestions.waitFor();
  await page.getByRole("button", { name: "Add line" }).click();
  await page.getByLabel("Product, line 1").fill("PK-101");
  await page.getByRole("option", { name: "Cardboard boxes M" }).click();
  await suggestions.getByText(/^Up-sell: .* from Cardboard boxes M$/).waitFor();
  const add = suggestions.getByRole("button", { name: "Add Packing tape" });
  await add.click();
  await add.waitFor({ state: "detached" });
  await check("editor");
  await page.getByRole("button", { name: "Save", exact: true }).click();
  await page.getByRole("button", { name: "Edit lines" }).waitFor();
  expect(await page.getByRole("row", { name: /^Packing tape/ }).textContent()).toMatch(/[1-9]\d\.\d\d/);
});
