import type { Page } from "playwright-core";
import { expect, onTestFinished } from "vitest";
import { axeViolations, signIn, test } from "./browser";
import { startCluster } from "./cluster";

async function checkPage(page: Page, name: string) {
  await page.screenshot({
    path: process.env.SCREENSHOTS && `${process.env.SCREENSHOTS}/customers-${name}.png`,
    animations: "disabled",
    fullPage: true,
  });
  expect(await axeViolations(page)).toEqual([]);
}

// It has its own cluster, because it needs many customers and saves models.
test("segments drill down to lists, and an account's risk follows a new order", async ({ browser }) => {
  const [cluster, stop] = await startCluster(1, 0);
  onTestFinished(stop);
  await cluster.addUser("ana@example.com", "Ana Reis", "--role", "admin");
  const order = (account: string, daysAgo: number, amount: number) =>
    cluster.create("m1", "order", {
      account,
      status: "open",
      total: `${amount} EUR`,
      order_date: new Date(Date.now() - daysAgo * 86_400_000).toISOString().slice(0, 10),
    });
  const accounts: string[] = [];
  for (let i = 0; i < 60; i++) {
    const [last = 0, amount = 0] =
      [
        [1, 300],
        [400, 900],
        [750, 20],
      ][i % 3] ?? [];
    const account = await cluster.create("m1", "account", { name: `Customer ${i}` });
    for (let ago = last + i; ago < 810; ago += 60 + i) await order(account, ago, amount + (ago % 17));
    accounts.push(account);
  }
  await cluster.run("m1", "analyze", "model", "fit", "types", "clusters", "clusters=3");
  await cluster.run("m1", "analyze", "model", "fit", "value", "customer-value");

  const page = await signIn(browser, cluster.at("m1"), "ana@example.com");
  await page.setViewportSize({ width: 1440, height: 1400 });
  await page.goto("/app/insights/segments");
  await page.getByRole("button", { name: "Champions" }).click();
  const count = await page.getByRole("table", { name: "Segments" }).getByRole("cell").nth(2).textContent();
  await page.locator("[aria-busy=false] canvas").waitFor();
  await checkPage(page, "rfm");
  await page.getByRole("link", { name: "Open as list" }).click();
  await page.getByText(new RegExp(`^${count} records`)).waitFor();
  await page.getByRole("button", { name: /^Filter/ }).click();
  await page.getByRole("combobox", { name: "Value for Segment" }).click();
  await page
    .getByRole("option", { name: /\(Types\)$/ })
    .last()
    .click();
  await page.getByRole("link", { name: "Customer 2", exact: true }).waitFor();

  await page.goto("/app/insights/segments?method=clusters");
  await page.getByText("Revenue: far below average").first().waitFor();
  await page.locator("canvas").waitFor();
  expect(await page.getByRole("main").textContent()).not.toMatch(/rfm|cluster \d/i);
  await checkPage(page, "clusters");

  await page.getByRole("button", { name: "Customer value" }).click();
  const stopped = page.getByRole("table", { name: "At risk" }).getByRole("link", { name: "Customer 1", exact: true });
  await stopped.waitFor();
  await checkPage(page, "value");
  await stopped.click();
  const atRisk = page.getByRole("region", { name: "Customer insights" }).getByRole("link", { name: "At risk" }).first();
  await atRisk.waitFor();
  await checkPage(page, "account");
  await order(accounts[1] as string, 1, 900);
  await atRisk.waitFor({ state: "detached" });
});
