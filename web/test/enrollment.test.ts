import { sign, X509Certificate } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { expect, onTestFinished } from "vitest";
import { axeViolations, signIn, test } from "./browser";
import { Cluster, password, startBranch, startEmptyInstall } from "./cluster";

// expire signs a node's certificate again, so that it ends when it starts.
async function expire(nodeDir: string, masterDir: string) {
  const path = join(nodeDir, "node.crt");
  const der = new X509Certificate(await readFile(path)).raw;
  const bodyEnd = 8 + der.readUInt16BE(6);
  const notBefore = der.toString("latin1").search(/\d{12}Z/);
  der.copyWithin(notBefore + 15, notBefore, notBefore + 12);
  const signature = sign("sha256", der.subarray(4, bodyEnd), await readFile(join(masterDir, "ca.key")));
  const signed = Buffer.concat([der.subarray(0, bodyEnd + 12), Buffer.of(3, signature.length + 1, 0), signature]);
  signed.writeUInt16BE(signed.length - 4, 2);
  await writeFile(path, new X509Certificate(signed).toString());
}

test("head office approves a branch whose certificate has expired", async ({ browser }) => {
  const hq = await startEmptyInstall();
  onTestFinished(hq.stop);
  const cluster = new Cluster([hq.node]);
  await cluster.run("hq", "territory", "add", "iberia");
  await cluster.run("hq", "site", "add", "lisbon", "--territories", "iberia", "--default-territory", "iberia");
  for (const [role, site] of Object.entries({ admin: "hq", sales: "lisbon" })) {
    await cluster.run("hq", "user", "add", `${role}@example.com`, "--name", role, "--site", site, "--role", role);
    await cluster.runWithInput("hq", password, "user", "password", `${role}@example.com`);
  }
  const branch = await startBranch("lisbon", await cluster.run("hq", "node", "add", "lisbon"));
  onTestFinished(branch.stop);
  cluster.nodes.push(branch.node);
  const awaitOutput = (pattern: RegExp, ...args: string[]) =>
    expect.poll(() => cluster.run("lisbon", ...args).catch(String), { timeout: 30_000 }).toMatch(pattern);
  await awaitOutput(/sales@/, "user", "list");
  const admin = await signIn(browser, hq.node, "admin@example.com");

  await expire(dirname(branch.node.token), dirname(hq.node.token));
  await branch.killAndRestart();
  await awaitOutput(/approve the code/, "status");
  await cluster.create("lisbon", "account", { name: "Made while expired" });
  const clerk = await signIn(browser, branch.node, "sales@example.com");
  const banner = clerk.getByText("ask an administrator to approve the code");
  const [code = "no code"] = (await banner.textContent())?.match(/\d{4}-\d{4}/) ?? [];
  await expect(cluster.run("hq", "node", "approve", "lisbon", "1")).rejects.toThrow("another code");

  await admin.goto("/app/fleet");
  await admin.getByText(code).waitFor();
  expect.soft(await axeViolations(admin)).toEqual([]);
  expect(await cluster.list("hq", "account")).toHaveLength(0);
  await admin.getByRole("button", { name: "Approve" }).click();
  await admin.getByText(code).waitFor({ state: "detached" });
  await expect.poll(() => cluster.list("hq", "account"), { timeout: 90_000 }).toHaveLength(1);
  await banner.waitFor({ state: "detached" });
});
