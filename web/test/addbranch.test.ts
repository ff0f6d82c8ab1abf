import { expect, onTestFinished } from "vitest";
import { axeViolations, signIn, test } from "./browser";
import { Cluster, password, startBranch, startEmptyInstall } from "./cluster";

test("an admin adds a branch and follows its progress", async ({ browser }) => {
  const hq = await startEmptyInstall();
  onTestFinished(hq.stop);
  const cluster = new Cluster([hq.node]);
  await cluster.run("hq", "user", "add", "admin@example.com", "--name", "Admin", "--site", "hq", "--role", "admin");
  await cluster.runWithInput("hq", password, "user", "password", "admin@example.com");
  await cluster.run("hq", "node", "add", "oslo", "--city", "Oslo", "--ttl", "1ms");
  const page = await signIn(browser, hq.node, "admin@example.com");
  await page.goto("/app/admin");
  await page.getByRole("main").getByRole("link", { name: "Add branch" }).last().click();

  const oslo = page.getByRole("region", { name: "oslo" });
  await oslo.getByText("The command has expired.").waitFor();
  await oslo.getByRole("button", { name: "New command" }).click();
  const canceled = await oslo.getByRole("textbox").inputValue();
  await oslo.getByRole("button", { name: "Cancel" }).click();
  await oslo.waitFor({ state: "detached" });
  await expect(startBranch("oslo", canceled)).rejects.toThrow("join_token_revoked");

  const form = page.getByRole("form", { name: "Add branch" });
  await form.getByLabel("Name").fill("São Paulo");
  await form.getByLabel("City").fill("Sao Paolo");
  await form.getByRole("button", { name: "Add branch" }).click();
  await form.getByText("did you mean").waitFor();
  await form.getByLabel("City").fill("Sao Paulo");
  await form.getByRole("button", { name: "Add branch" }).click();
  const progress = page.getByRole("region", { name: "sao-paulo" });
  const command = await progress.getByRole("textbox").inputValue();
  expect(command).toMatch(/^sudo tradepost join tpj1\.\S+ --start$/);
  expect.soft(await axeViolations(page)).toEqual([]);

  await page.reload();
  await progress.getByText("The command is shown only once.").waitFor();
  const branch = await startBranch("sao-paulo", command);
  onTestFinished(branch.stop);
  await progress.getByText("The branch is ready.").waitFor({ timeout: 60_000 });
  await page.reload();
  await progress.getByRole("link", { name: branch.node.address }).waitFor();
  expect.soft(await axeViolations(page)).toEqual([]);
});
