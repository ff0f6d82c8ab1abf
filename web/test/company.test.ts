import type { Page } from "playwright-core";
import { expect, onTestFailed, onTestFinished } from "vitest";
import { axeViolations, newPageAt, test } from "./browser";
import { Cluster, password, startEmptyInstall } from "./cluster";

async function choose(page: Page, label: string, option: string) {
  await page.getByRole("combobox", { name: label }).fill(option);
  await page.getByRole("option", { name: option }).click();
}

const click = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click();

async function checkPage(page: Page, name: string) {
  if (process.env.SCREENSHOTS) await page.screenshot({ path: `${process.env.SCREENSHOTS}/firstday-${name}.png` });
  expect.soft(await axeViolations(page)).toEqual([]);
}

test("a company is set up from an empty directory", { tags: ["smoke"] }, async ({ browser }) => {
  const { node, link, stop } = await startEmptyInstall();
  onTestFinished(stop);
  const page = await newPageAt(browser, node, { language: "en-GB" });
  onTestFailed(async () => console.error(await page.locator("body").ariaSnapshot()));
  await page.goto(link);
  await page.getByLabel("Full name").fill("Grace Holt");
  await page.getByLabel("Email").fill("grace@example.com");
  await page.getByLabel("New password").fill(password);
  await checkPage(page, "account");
  const image = await page.getByRole("heading").screenshot();
  await click(page, "Create account");

  await page.getByLabel("Company name").fill("Harbour Tools Ltd");
  const upload = (buffer: Buffer) =>
    page.locator("[type=file]").setInputFiles({ name: "logo.png", mimeType: "image/png", buffer });
  await upload(Buffer.from('<svg xmlns="http://www.w3.org/2000/svg" onload="alert(1)"/>'));
  await page.getByText("This file cannot be used as a logo").waitFor();
  await upload(image);
  await page.getByRole("img", { name: "Logo" }).waitFor();
  await choose(page, "Time zone", "Europe/London");
  await page.getByLabel("Street").fill("1 Quay Street");
  await checkPage(page, "company");
  await click(page, "Finish setup");
  await page.getByText("0 of 6 done").waitFor();

  // One invitation fails without affecting the other, and can be corrected.
  await page.getByRole("link", { name: "Invite your colleagues" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Email").fill("grace@example.com");
  await dialog.getByLabel("Full name").fill("Priya Shah");
  await click(page, "Add another user");
  await dialog.getByLabel("Email").nth(1).fill("tom@example.com");
  await dialog.getByLabel("Full name").nth(1).fill("Tom Reed");
  await click(page, "Create invitation links");
  const invitation = await dialog.getByLabel("Link for tom@example.com").inputValue();
  await dialog.getByLabel("Email").fill("priya@example.com");
  await click(page, "Create invitation links");
  await click(page, "Done");
  await page.getByRole("link", { name: "Tradepost", exact: true }).click();
  await page.getByText("1 of 6 done").waitFor();
  await checkPage(page, "home");

  await page.getByRole("link", { name: "Set up email" }).click();
  await page.getByLabel("SMTP server").fill("127.0.0.1:1");
  await click(page, "Save and send test email");
  await page.getByText("check the server and its port").waitFor();
  await checkPage(page, "email");

  const other = await newPageAt(browser, node);
  await other.goto(link);
  await other.getByText("This setup link is no longer valid").waitFor();
  expect(await other.title()).toBe("Sign in – Harbour Tools Ltd");
  expect(await other.locator("img").getAttribute("src")).toMatch(/^data:image\/png/);
  await click(other, "Forgot password?");
  await other.getByText("This server does not send email").waitFor();
  await checkPage(other, "signin");
  await other.goto("/portal/");
  await other.getByRole("banner").getByText("Harbour Tools Ltd").waitFor();
  expect(await other.title()).toBe("Harbour Tools Ltd");
  await other.goto(invitation);
  await other.getByLabel("New password").fill(password);
  await click(other, "Set password");
  await other.getByRole("heading", { name: "Home" }).waitFor();

  const api = new Cluster([node]);
  expect(await api.list("hq", "site")).toMatchObject([{ country: "GB", time_zone: "Europe/London", language: "en" }]);
  expect(await api.list("hq", "letterhead")).toMatchObject([{ address: { street: "1 Quay Street", country: "GB" } }]);
  await expect(api.create("hq", "letterhead", { name: "X", logo: "data:image/png;base64,AAAA" })).rejects.toThrow(
    "PNG",
  );

  // Once there is an invoice, a change of currency needs confirmation.
  const account = await api.create("hq", "account", { name: "Acme" });
  await api.create("hq", "invoice", { account, invoice_date: "2026-01-15" });
  await page.goto("/app/admin/company");
  await page.getByLabel("Company name").fill("Harbour Tools Europe");
  await choose(page, "Currency", "EUR – Euro");
  await click(page, "Save");
  await dialog.getByText("Change the currency from GBP to EUR?").waitFor();
  await click(page, "Change currency");
  await page.getByText("Saved", { exact: true }).waitFor();
  expect(await page.getByRole("combobox", { name: "Currency" }).inputValue()).toBe("EUR – Euro");
  await page.getByText("It was shown once").waitFor();
  await click(page, "Create a new key");
  await dialog.getByRole("button", { name: "Create", exact: true }).click();
  await dialog.waitFor({ state: "detached" });
  await page.getByText(/^AGE-SECRET-KEY-1/).waitFor();
  await checkPage(page, "settings");
  await other.goto("/signin");
  expect(await other.title()).toBe("Sign in – Harbour Tools Europe");
});
