import { expect, onTestFinished } from "vitest";
import { axeViolations, newPageAt, signIn, test } from "./browser";
import { Cluster, password, startBranch, startEmptyInstall } from "./cluster";

test("after a power cut while offline, a manager or head office unlocks the branch", async ({ browser }) => {
  const hq = await startEmptyInstall();
  onTestFinished(hq.stop);
  const cluster = new Cluster([hq.node]);
  await cluster.run("hq", "territory", "add", "iberia");
  await cluster.run("hq", "site", "add", "lisbon", "--territories", "iberia", "--default-territory", "iberia");
  for (const [role, site] of Object.entries({ admin: "hq", manager: "lisbon", sales: "lisbon" })) {
    await cluster.run("hq", "user", "add", `${role}@example.com`, "--name", role, "--site", site, "--role", role);
    await cluster.runWithInput("hq", password, "user", "password", `${role}@example.com`);
  }
  const branch = await startBranch("lisbon", await cluster.run("hq", "node", "add", "lisbon"));
  onTestFinished(branch.stop);
  cluster.nodes.push(branch.node);
  const awaitStatus = (pattern: RegExp) =>
    expect.poll(() => cluster.run("lisbon", "status").catch(String), { timeout: 30_000 }).toMatch(pattern);
  const cutPower = async () => {
    await branch.killAndRestart();
    await awaitStatus(/keys_locked/);
  };
  const enterTaxId = (name: string) => cluster.run("lisbon", "record", "create", "account", `name=${name}`, "tax_id=1");
  await awaitStatus(/offline unlock\W+password/);

  // Head office makes the key first, because the branch is offline only once head office has stopped.
  const lockId = (await cluster.run("lisbon", "status", "-o", "json")).match(/"lock_id":\s*"(.*?)"/)?.[1] ?? "";
  const admin = await signIn(browser, hq.node, "admin@example.com");
  await admin.goto("/app/fleet");
  await admin
    .getByRole("row", { name: /lisbon/i })
    .getByText("More")
    .click();
  await admin.getByRole("button", { name: "Unlock by phone" }).click();
  await admin.getByLabel("Lock ID").fill(lockId);
  await admin.getByLabel("Who asked, and why").fill("Ľubica, after a power cut");
  await admin.keyboard.press("Enter");
  const key = (await admin.getByText(/(\d{6} ){7}/).textContent()) ?? "";
  await admin.context().close();
  await hq.stop();

  await cutPower();
  const visitor = await newPageAt(browser, branch.node);
  await visitor.goto("/signin");
  await visitor.getByRole("link", { name: "Unlock this branch" }).click();
  await visitor.getByText(lockId).waitFor();
  expect(await axeViolations(visitor)).toEqual([]);
  await visitor.getByLabel("Unlock key").fill(key);
  await visitor.keyboard.press("Enter");
  await visitor.getByText("This branch is unlocked").waitFor();
  await enterTaxId("Ash");

  await cutPower();
  await expect(enterTaxId("Beech")).rejects.toThrow("keys_missing");
  const page = await signIn(browser, branch.node, "sales@example.com");
  await page.getByRole("link", { name: "Unlock this branch" }).click();
  for (const [role, result] of Object.entries({ sales: "this user cannot unlock", manager: "is unlocked" })) {
    await page.getByLabel("Email", { exact: true }).fill(`${role}@example.com`);
    await page.getByLabel("Password").fill(password);
    await page.keyboard.press("Enter");
    await page.getByText(result).waitFor();
  }
  await enterTaxId("Beech");
});
