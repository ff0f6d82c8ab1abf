import type { Page } from "playwright-core";
import { expect, onTestFinished } from "vitest";
import { axeViolations, signIn, test } from "./browser";
import { startCluster } from "./cluster";

async function checkPage(page: Page, name: string) {
  await page.screenshot({
    path: process.env.SCREENSHOTS && `${process.env.SCREENSHOTS}/scoring-${name}.png`,
    animations: "disabled",
    fullPage: true,
  });
  expect(await axeViolations(page)).toEqual([]);
}

// It has its own cluster, because the closed deals would change the totals in other tests.
test("an admin creates a model, and a deal's score at a branch follows an edit", async ({ browser }) => {
  const [cluster, stop] = await startCluster(1, 3);
  onTestFinished(stop);
  await cluster.addUser("ana@example.com", "Ana Reis", "--role", "admin");
  await cluster.addUser("sam@example.com", "Sam Carter", "--role", "sales", "--site", "sydney");
  for (let i = 0; i < 100; i++)
    await cluster.create("m1", "opportunity", {
      name: `Pumps ${i}`,
      type: "Trial",
      lead_source: i % 2 ? "Referral" : "Web",
      stage: i % 5 < (i % 2 ? 4 : 1) ? "Closed Won" : "Closed Lost",
      close_date: new Date(Date.UTC(2025, 0, i)).toISOString().slice(0, 10),
    });
  const deal = await cluster.create("sydney", "opportunity", {
    name: "Harbor valves",
    type: "Trial",
    lead_source: "Web",
  });

  const admin = await signIn(browser, cluster.at("m1"), "ana@example.com");
  await admin.goto("/app/insights/models");
  await admin.getByRole("button", { name: "New model" }).click();
  const dialog = admin.getByRole("dialog");
  await dialog.getByRole("textbox", { name: "Name" }).fill("a-trial");
  await dialog.getByLabel("Object").selectOption("opportunity");
  await dialog.getByLabel("Filter").fill('type == "Trial"');
  await checkPage(admin, "new-model");
  await dialog.getByRole("button", { name: "Save" }).click();
  await admin.getByRole("region", { name: "A trial" }).getByText("Better than the baseline", { exact: true }).waitFor();
  await checkPage(admin, "models");
  await cluster.waitForSync();

  const page = await signIn(browser, cluster.at("sydney"), "sam@example.com");
  await page.goto("/app/insights/scoring");
  await page.getByRole("link", { name: "Harbor valves" }).waitFor();
  await checkPage(page, "ranking");
  await page.getByRole("link", { name: "Harbor valves" }).click();
  const score = page.getByRole("region", { name: /^(Predictive score|A trial)$/ });
  await score.getByText(/-2\d Lead source Web/).waitFor();
  await cluster.run("sydney", "record", "update", "opportunity", deal, "lead_source=Referral");
  await score.getByText(/\+2\d Lead source Referral/).waitFor();
  await checkPage(page, "deal");
});
