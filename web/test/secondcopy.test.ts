import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import { axeViolations, signIn, test } from "./browser";
import { Cluster, password, startBranch, startEmptyInstall } from "./cluster";

test("staff see a missing second disk, and head office imports the copy of a removed node", async ({ browser }) => {
  const hq = await startEmptyInstall();
  onTestFinished(hq.stop);
  const cluster = new Cluster([hq.node]);
  await cluster.run("hq", "territory", "add", "iberia");
  await cluster.run("hq", "site", "add", "lisbon", "--territories", "iberia", "--default-territory", "iberia");
  for (const [role, site] of Object.entries({ admin: "hq", sales: "lisbon" })) {
    await cluster.run("hq", "user", "add", `${role}@example.com`, "--name", role, "--site", site, "--role", role);
    await cluster.runWithInput("hq", password, "user", "password", `${role}@example.com`);
  }
  const media = await mkdtemp(join(tmpdir(), "tradepost-web-"));
  onTestFinished(() => rm(media, { recursive: true }));
  const disk = join(media, "usb");
  const token = await cluster.run("hq", "node", "add", "lisbon");
  const branch = await startBranch("lisbon", token, `backup: {target: "${disk}"}`);
  onTestFinished(branch.stop);
  cluster.nodes.push(branch.node);
  const awaitOutput = (pattern: RegExp, ...args: string[]) =>
    expect.poll(() => cluster.run("lisbon", ...args).catch(String), { timeout: 30_000 }).toMatch(pattern);
  await awaitOutput(/sales@/, "user", "list");

  const clerk = await signIn(browser, branch.node, "sales@example.com");
  await clerk.getByText("The disk for the second copy is not connected.").waitFor();
  await clerk.context().close();

  await hq.whilePaused(async () => {
    await mkdir(disk);
    await branch.killAndRestart();
    await awaitOutput(/no second disk \(current/, "status");
    await cluster.create("lisbon", "account", { name: "Made offline" });
    await awaitOutput(/no second disk \(current/, "status");
    await branch.stop();
  });
  await cluster.run("hq", "node", "remove", "lisbon", "--force");

  const admin = await signIn(browser, hq.node, "admin@example.com");
  await admin.goto("/app/fleet");
  const section = admin.getByRole("region", { name: "Import a second copy" });
  await section.locator("input[type=file]").setInputFiles(disk);
  await section.getByRole("button", { name: "Import" }).click();
  await section.getByText("Nothing has been imported yet.").waitFor();
  expect(await cluster.list("hq", "account")).toHaveLength(0);
  expect(await axeViolations(admin)).toEqual([]);
  await section.getByRole("button", { name: "Import" }).click();
  await section.getByText("The copy has been imported.").waitFor();
  expect(await cluster.list("hq", "account")).toHaveLength(1);
  expect(await section.getByRole("alert").count()).toBe(0);
});
