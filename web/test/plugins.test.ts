import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { expect, onTestFinished } from "vitest";
import { axeViolations, signIn, test } from "./browser";
import { startCluster } from "./cluster";

async function checkPage(page: Page, name: string) {
  await page.evaluate(() =>
    Promise.allSettled(
      document
        .getAnimations()
        .filter((a) => a instanceof CSSTransition)
        .map((a) => a.finished),
    ),
  );
  if (process.env.SCREENSHOTS) await page.screenshot({ path: `${process.env.SCREENSHOTS}/plugins-${name}.png` });
  expect(await axeViolations(page)).toEqual([]);
  expect(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth)).toBe(true);
}

// It has its own cluster, because the hook would change the orders of other tests.
test("an admin installs a plug-in, and a user at a branch uses its panel and action", async ({ browser }) => {
  const [cluster, stop] = await startCluster(1, 3);
  onTestFinished(stop);
  const dir = await mkdtemp(join(tmpdir(), "tradepost-plugin-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  await cluster.run("m1", "plugin", "new", join(dir, "discounts"));
  await cluster.run("m1", "plugin", "build", join(dir, "discounts"));
  await cluster.addUser("ana@example.com", "Ana Reis", "--role", "admin");
  await cluster.addUser("sam@example.com", "Sam Carter", "--role", "sales", "--site", "sydney");
  const [account, order] = [crypto.randomUUID(), crypto.randomUUID()];
  const create = (...args: string[]) =>
    cluster.run("sydney", "record", "create", ...args, "owner.email=sam@example.com");
  await create("account", `id=${account}`, "name=Harbor Tools");
  await create("order", `id=${order}`, `account=${account}`, "order_date=2026-03-02", "currency=EUR");
  await create("order_line", `order=${order}`, "description=Bolts", "quantity=60", "unit_price=2 EUR");

  const admin = await signIn(browser, cluster.at("m1"), "ana@example.com");
  await admin.goto("/app/admin/plugins");
  const file = admin.locator("input[type=file]");
  await file.setInputFiles(join(dir, "discounts", "main.go"));
  await admin.getByText("not a plug-in package").waitFor();
  await file.setInputFiles(join(dir, "discounts", "discounts.zip"));
  await admin.getByRole("dialog").getByText("Runs before saving").waitFor();
  await checkPage(admin, "install");
  await admin.getByRole("button", { name: "Install", exact: true }).click();
  await admin.getByRole("dialog").waitFor({ state: "detached", timeout: 120_000 });
  await checkPage(admin, "list");
  await cluster.waitForSync();

  const page = await signIn(browser, cluster.at("sydney"), "sam@example.com");
  await page.goto(`/app/order/${order}`);
  await page.getByText("40 more for 15% off").waitFor({ timeout: 120_000 });
  const apply = page.getByRole("button", { name: "Apply volume discounts" });
  await apply.click();
  await page.getByText("108.00").first().waitFor();
  await checkPage(page, "record");

  await admin.goto("/app/admin/workflows/_new");
  const pick = async (name: string, option: string) => {
    await admin.getByRole("combobox", { name }).click();
    await admin.getByRole("option", { name: option, exact: true }).click();
    await admin.getByRole("button", { name: "Done" }).click();
  };
  await admin.getByLabel("Name", { exact: true }).fill("Discount new orders");
  await admin.getByRole("button", { name: "Edit" }).click();
  await pick("Object", "Order");
  await admin.getByRole("button", { name: "Add step" }).click();
  await admin.getByRole("menuitem", { name: "Run a plug-in action" }).click();
  await pick("Action", "discounts: Apply volume discounts");
  await admin.getByRole("button", { name: "Save as disabled" }).click();
  await admin.getByRole("heading", { name: "Discount new orders" }).waitFor();

  await admin.goto("/app/admin/plugins");
  await admin.setViewportSize({ width: 390, height: 844 });
  await admin.getByRole("button", { name: "Disable" }).click();
  await admin.getByRole("button", { name: "Enable" }).waitFor();
  await checkPage(admin, "phone");
  await cluster.waitForSync();
  await apply.click();
  await page.getByText("the plug-in is disabled").first().waitFor();
  await admin.getByRole("button", { name: "Remove" }).click();
  await admin.getByRole("dialog").getByRole("button", { name: "Remove" }).click();
  await admin.getByText("No plug-ins yet").waitFor();
});
