import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import { axeViolations, signIn, test } from "./browser";
import { Cluster, password } from "./cluster";

test("a site manager manages users within the delegated roles", async ({ cluster, browser, open }) => {
  const manager = "maud.keel@example.com";
  await cluster.addUser(manager, "Maud Keel", "--role", "manager", "--site", "sydney");
  const page = await signIn(browser, cluster.at("sydney"), manager);
  await page.goto("/app/admin");
  await page.getByRole("link", { name: "Users at your site" }).first().click();
  await page.getByText("ask head office to delegate roles").waitFor();

  const admin = await open("m1");
  await admin.goto("/app/admin/territories");
  const site = admin.getByRole("region", { name: "sydney", exact: true });
  for (const role of ["Sales", "Billing"]) {
    await site.getByLabel("Delegated roles").first().fill(role);
    await admin.getByRole("option", { name: new RegExp(`^${role}`) }).click();
  }
  await admin.keyboard.press("Escape");
  await site.getByRole("button", { name: "Save" }).click();
  await site.getByRole("button", { name: "Save" }).waitFor({ state: "detached" });
  await cluster.waitForSync();

  await page.reload();
  const dialog = page.getByRole("dialog");
  const press = (name: string, within = dialog) => within.getByRole("button", { name, exact: true }).click();
  await page.getByRole("button", { name: "Invite users" }).click();
  await dialog.getByRole("textbox", { name: "Email" }).fill("otto.lind@example.com");
  await dialog.getByLabel("Full name").fill("Otto Lind");
  await press("Create invitation links");
  await press("Done");
  const otto = page.getByRole("region", { name: "Otto Lind" });
  await otto.waitFor();
  expect(await axeViolations(page)).toEqual([]);
  await press("Change roles", otto);
  await dialog.getByLabel("Roles").first().fill("Billing");
  await page.getByRole("option", { name: /^Billing/ }).click();
  await page.keyboard.press("Tab");
  await press("Save");
  await otto.getByText("Billing").waitFor();
  await press("Reset password", otto);
  await press("Reset and create link");
  await press("Done");
  await press("Deactivate", otto);
  await press("Deactivate");
  await dialog.getByText("This user is deactivated").waitFor();

  const dir = await mkdtemp(join(tmpdir(), "tradepost-web-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  const token = join(dir, "token");
  await writeFile(token, await cluster.run("sydney", "user", "token", manager), { mode: 0o600 });
  const cli = new Cluster([{ ...cluster.at("sydney"), token }]);
  const pia = "pia.holm@example.com";
  await cli.run("sydney", "user", "add", pia, "--site", "sydney", "--role", "sales");
  await cli.runWithInput("sydney", password, "user", "password", pia);
  await cli.run("sydney", "user", "edit", pia, "--role", "billing");
  await expect(cli.run("sydney", "user", "edit", pia, "--role", "admin")).rejects.toThrow("has not delegated");
  await cli.run("sydney", "user", "edit", pia, "--active=false", "--reassign-to", manager);

  await expect.poll(async () => (await cluster.list("m1", "review", `actor == "${manager}"`)).length).toBe(8);
  await admin.goto("/app/reviews");
  await admin.getByText(`${manager} deactivated the user ${pia}`).waitFor();
  for (const alert of await cluster.list("m1", "review", `actor == "${manager}"`))
    await cluster.run("m1", "record", "update", "review", alert.id, "status=dismissed");
  await cluster.run("m1", "site", "update", "sydney", "--delegated-roles", "");
});
