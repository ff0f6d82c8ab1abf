import type { Page } from "playwright-core";
import { expect } from "vitest";
import { signIn, test } from "./browser";
import { password } from "./cluster";

const bodyText = (page: Page) => page.locator("body").textContent();

test("a salesperson sees no settings or hidden fields, and sees why an edit is denied", async ({
  cluster,
  browser,
}) => {
  await cluster.addUser("sam@example.com", "Sam Carter", "--role", "sales", "--site", "sydney");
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
  const storedAccount = async () =>
    JSON.parse(await cluster.run("sydney", "record", "get", "account", id, "-o", "json")).record;
  await expect.poll(() => storedAccount().catch(() => undefined), { timeout: 30_000 }).toBeDefined();
  await expect
    .poll(() => cluster.run("sydney", "role", "show", "sales"), { timeout: 30_000 })
    .toContain("annual_revenue");
  await expect.poll(() => cluster.run("sydney", "user", "list"), { timeout: 30_000 }).toContain("sam@example.com");

  const page = await signIn(browser, cluster.at("sydney"), "sam@example.com");
  const responses: string[] = [];
  page.on("response", async (r) => {
    if (r.url().includes("/api/v1/") && !r.url().includes("/changes")) responses.push(await r.text().catch(() => ""));
  });
  await page.getByRole("link", { name: "Accounts" }).waitFor();
  await page.getByRole("link", { name: "Settings" }).click();
  await page.getByRole("link", { name: "Undo changes", exact: true }).waitFor();
  expect(await page.getByRole("link", { name: "Users", exact: true }).count()).toBe(0);
  for (const path of ["users", "entities", "rules"]) {
    await page.goto(`/app/admin/${path}`);
    await page.getByText("You do not have access to this page").waitFor();
  }

  await page.goto(`/app/account/${id}`);
  await page.getByRole("heading", { level: 1, name: "Harbour Cranes" }).waitFor();
  await page.getByRole("button", { name: "History" }).waitFor(); // rendered together with the fields
  expect(await bodyText(page)).not.toMatch(/revenue|7[., ]?654/i);
  await expect.poll(() => responses.join()).toContain("Harbour Cranes");
  expect(responses.join()).not.toContain("7654321");
  const schema = responses.find((s) => s.startsWith('{"version"')) ?? "{}";
  const account = JSON.parse(schema).entities.find((e: { name: string }) => e.name === "account");
  expect(account.fields.map((f: { name: string }) => f.name)).not.toContain("annual_revenue");

  // The permission is revoked during the edit. The error appears, and the input is kept.
  await page.getByRole("button", { name: "Edit Legal name" }).click();
  await page.getByLabel("Legal name").fill("Cranes Ltd");
  await cluster.run("m1", "role", "set", "sales", "account", "--edit", "none");
  const filter = 'role == "sales" && entity == "account" && edit == "none"';
  const revokedPermissions = () =>
    cluster.run("sydney", "record", "list", "permission", "--filter", filter, "-o", "json");
  await expect.poll(revokedPermissions, { timeout: 30_000 }).toContain("annual_revenue");
  await page.getByLabel("Legal name").press("Control+Enter");
  await page.getByText(/your role does not let you edit/).waitFor();
  expect(await page.getByLabel("Legal name").inputValue()).toBe("Cranes Ltd");
  expect((await storedAccount()).legal_name).toBe("Cranes");
  await page.context().close();
});

test("an administrator invites a user, who sets a password", async ({ cluster, browser }) => {
  await cluster.addUser("root@example.com", "Rui Alves", "--role", "admin");
  const page = await signIn(browser, cluster.at("m1"), "root@example.com");
  await page.goto("/app/admin/users");
  await page.getByRole("button", { name: "Invite user" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel(/^Email/).fill("eva@example.com");
  await dialog.getByLabel("Name").fill("Eva Novak");
  await dialog.getByLabel("Roles").click();
  await page.keyboard.press("Backspace"); // removes the default role
  await page.getByRole("option", { name: "service" }).click();
  await page.keyboard.press("Escape");
  await dialog.getByLabel("Send by email").uncheck();
  await dialog.getByRole("button", { name: "Create invitation links" }).click();
  const link = await dialog.getByLabel("Link for eva@example.com").inputValue();

  const inviteePage = await (await browser.newContext()).newPage();
  await inviteePage.goto(link);
  await inviteePage
    .getByLabel(/password/i)
    .first()
    .fill(password);
  await inviteePage.keyboard.press("Enter");
  await inviteePage.waitForURL((url) => url.hash === "" || url.pathname !== "/signin");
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
  await inviteePage.context().close();
  await page.context().close();
});

test("revealing an encrypted field is recorded in the audit log with its reason", async ({ cluster, browser }) => {
  await cluster.addUser("ines@example.com", "Ines Costa", "--role", "admin");
  const id = crypto.randomUUID();
  await cluster.run("m1", "record", "create", "contact", `id=${id}`, "last_name=Silva", "national_id=12345678");
  const page = await signIn(browser, cluster.at("m1"), "ines@example.com");
  await page.goto(`/app/contact/${id}`);
  await page.getByRole("button", { name: "Reveal National ID" }).click();
  await page.getByLabel("Reason for access").fill("passport check, case 4711");
  await page.getByRole("button", { name: "Show for 1 minute" }).click();
  await page.getByText("12345678").waitFor();
  await page.getByRole("button", { name: "Hide" }).click();
  await page.getByText("12345678").waitFor({ state: "detached" });

  await page.goto(`/app/admin/audit?record=${id}`);
  const row = page.getByRole("row").filter({ hasText: "passport check, case 4711" });
  await row.getByText("revealed National ID of Silva").waitFor();
  await page.getByRole("button", { name: "Verify integrity" }).click();
  await page.getByText(/entries verified/).waitFor();
  await page.getByText("Showing events from all sites").waitFor();
  await page.getByText("Logs received").waitFor();
  await page.context().close();
});

test("saving a role with Require 2FA checked sets require_mfa", async ({ cluster, browser }) => {
  await cluster.run("m1", "role", "set", "interns", "*", "--read", "territory");
  await cluster.addUser("olga@example.com", "Olga Berg", "--role", "admin");
  const page = await signIn(browser, cluster.at("m1"), "olga@example.com");
  const requiresMfa = async () => {
    const listed = await cluster.run(
      "m1",
      "record",
      "list",
      "permission",
      "--filter",
      'role == "interns"',
      "-o",
      "json",
    );
    return /"require_mfa":\s*true/.test(listed);
  };
  expect(await requiresMfa()).toBe(false);

  await page.goto("/app/admin/roles/interns");
  await page.getByRole("checkbox", { name: "Require 2FA" }).check();
  await page.getByRole("button", { name: "Save role" }).click();
  await expect.poll(requiresMfa, { timeout: 30_000 }).toBe(true);
  await page.context().close();
});
