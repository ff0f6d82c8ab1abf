import type { Page } from "playwright-core";
import { expect } from "vitest";
import { signIn, test } from "./browser";
import { password } from "./cluster";

const text = (page: Page) => page.locator("body").textContent();

test("who sells sees no administration, no hidden field, and why an edit is refused", async ({ cluster, browser }) => {
  await cluster.employ("sam@example.com", "Sam Carter", "--role", "sales", "--site", "sydney");
  await cluster.run("m1", "role", "set", "sales", "account", "--edit", "territory", "--hide", "annual_revenue");
  const id = crypto.randomUUID();
  const fields = {
    id,
    name: "Harbour Cranes",
    annual_revenue: "7654321 EUR",
    legal_name: "Cranes",
    territory: "sydney",
  };
  await cluster.run("m1", "record", "create", "account", ...Object.entries(fields).map(([f, v]) => `${f}=${v}`));
  const held = async () => JSON.parse(await cluster.run("sydney", "record", "get", "account", id, "-o", "json")).record;
  await expect.poll(() => held().catch(() => undefined), { timeout: 30_000 }).toBeDefined();
  await expect
    .poll(() => cluster.run("sydney", "role", "show", "sales"), { timeout: 30_000 })
    .toContain("annual_revenue");
  await expect.poll(() => cluster.run("sydney", "user", "list"), { timeout: 30_000 }).toContain("sam@example.com");

  const page = await signIn(browser, cluster.at("sydney"), "sam@example.com");
  const sent: string[] = [];
  page.on("response", async (r) => {
    if (r.url().includes("/api/v1/") && !r.url().includes("/changes")) sent.push(await r.text().catch(() => ""));
  });
  await page.getByRole("link", { name: "Accounts" }).waitFor();
  expect(await page.getByRole("link", { name: "Administration" }).count()).toBe(0);
  for (const duty of ["users", "entities", "rules"]) {
    await page.goto(`/app/admin/${duty}`);
    await page.getByText("This page is not for your role").waitFor();
  }

  await page.goto(`/app/account/${id}`);
  await page.getByRole("heading", { level: 1, name: "Harbour Cranes" }).waitFor();
  await page.getByRole("tab", { name: "History" }).waitFor(); // it comes with the fields
  expect(await text(page)).not.toMatch(/revenue|7[., ]?654/i);
  await expect.poll(() => sent.join()).toContain("Harbour Cranes");
  expect(sent.join()).not.toContain("7654321");
  const told = sent.find((s) => s.startsWith('{"version"')) ?? "{}"; // the schema
  const account = JSON.parse(told).entities.find((e: { name: string }) => e.name === "account");
  expect(account.fields.map((f: { name: string }) => f.name)).not.toContain("annual_revenue");

  // He loses the right while he types; the refusal stands where he has typed.
  await page.getByRole("button", { name: "Edit Legal name" }).click();
  await page.getByLabel("Legal name").fill("Cranes Ltd");
  await cluster.run("m1", "role", "set", "sales", "account", "--edit", "none");
  const filter = 'role == "sales" && entity == "account" && edit == "none"';
  const gone = () => cluster.run("sydney", "record", "list", "right", "--filter", filter, "-o", "json");
  await expect.poll(gone, { timeout: 30_000 }).toContain("annual_revenue");
  await page.getByLabel("Legal name").press("Control+Enter");
  await page.getByText(/your role does not let you edit/).waitFor();
  expect(await page.getByLabel("Legal name").inputValue()).toBe("Cranes Ltd");
  expect((await held()).legal_name).toBe("Cranes");
  await page.context().close();
});

test("an administrator invites somebody, who sets a password and works", async ({ cluster, browser }) => {
  await cluster.employ("root@example.com", "Rui Alves", "--role", "admin");
  const page = await signIn(browser, cluster.at("m1"), "root@example.com");
  await page.goto("/app/admin/users");
  await page.getByRole("button", { name: "Invite somebody" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Email").fill("eva@example.com");
  await dialog.getByLabel("Name").fill("Eva Novak");
  await dialog.getByLabel("Roles").click();
  await page.getByRole("option", { name: "service" }).click();
  await page.keyboard.press("Escape");
  await dialog.getByRole("button", { name: "Make the invitation" }).click();
  const link = await dialog.getByLabel("Link for eva@example.com").inputValue();

  const guest = await (await browser.newContext()).newPage();
  await guest.goto(link);
  await guest
    .getByLabel(/password/i)
    .first()
    .fill(password);
  await guest.keyboard.press("Enter");
  await guest.waitForURL((url) => url.hash === "" || url.pathname !== "/signin");
  const user = await cluster.run(
    "m1",
    "record",
    "list",
    "user",
    "--filter",
    'email == "eva@example.com"',
    "-o",
    "json",
  );
  expect(JSON.parse(user).items?.[0]?.roles ?? JSON.parse(user).records?.[0]?.roles).toEqual(["service"]);
  await guest.context().close();
  await page.context().close();
});

test("what somebody reveals, and why, an auditor reads in words", async ({ cluster, browser }) => {
  await cluster.employ("ines@example.com", "Ines Costa", "--role", "admin");
  const id = crypto.randomUUID();
  await cluster.run("m1", "record", "create", "contact", `id=${id}`, "last_name=Silva", "national_id=12345678");
  const page = await signIn(browser, cluster.at("m1"), "ines@example.com");
  await page.goto(`/app/contact/${id}`);
  await page.getByRole("button", { name: "Reveal National id" }).click();
  await page.getByLabel("Why do you have to see it?").fill("passport check, case 4711");
  await page.getByRole("button", { name: "Show it for a minute" }).click();
  await page.getByText("12345678").waitFor();
  await page.getByRole("button", { name: "Hide" }).click();
  await page.getByText("12345678").waitFor({ state: "detached" });

  await page.goto(`/app/admin/audit?record=${id}`);
  const row = page.getByRole("row").filter({ hasText: "passport check, case 4711" });
  await row.getByText("revealed National id of Silva").waitFor();
  await page.getByRole("button", { name: "Prove that nothing was changed" }).click();
  await page.getByText(/entries are what they were/).waitFor();
  await page.context().close();
});
