import { expect, onTestFinished } from "vitest";
import { axeViolations, newPageAt, test } from "./browser";
import { startCluster } from "./cluster";

test("a demo link opens the home page, and an edit made with the WAN off syncs later", async ({ browser }) => {
  // Other tests need Sydney online, so this one has its own cluster.
  const [cluster, stop] = await startCluster(1, 6);
  onTestFinished(stop);
  const [salespersonLink = "", adminLink = ""] = cluster.signInLinks;
  const page = await newPageAt(browser, cluster.at("sydney"));
  await page.goto(salespersonLink);
  await page.getByRole("heading", { name: "Home", level: 1 }).waitFor();
  await page.locator("main a[href^='/app/opportunity/']").first().waitFor();
  const wan = page.getByRole("switch", { name: "WAN" });
  await expect.poll(() => wan.isChecked()).toBe(true);
  expect(await axeViolations(page)).toEqual([]);

  // Signing in at head office does not end the session at the branch.
  const headOffice = await page.context().newPage();
  await headOffice.goto(adminLink);
  await headOffice.getByRole("heading", { name: "Home", level: 1 }).waitFor();
  expect(await headOffice.getByRole("switch", { name: "WAN" }).count()).toBe(0);
  await headOffice.close();

  await wan.press("Space");
  await page.locator("header button[data-sync=offline]").waitFor({ timeout: 10_000 }); // must appear before a heartbeat would time out
  await page.goto("/app/account/new");
  await page.getByLabel("Name").first().fill("Offline Florists");
  await page.keyboard.press("Control+Enter");
  await page.getByRole("heading", { name: "Offline Florists" }).waitFor();
  const id = new URL(page.url()).pathname.split("/").at(-1) ?? "";
  const atHeadOffice = () => cluster.run("m1", "record", "get", "account", id).catch(() => "");
  const pending = page.getByRole("banner").getByRole("button", { name: /changes? pending/ });
  await pending.waitFor();
  expect(await wan.isChecked()).toBe(false);
  expect(await atHeadOffice()).toBe("");

  await wan.press("Space");
  await expect.poll(atHeadOffice).toContain("Offline Florists");
  await pending.waitFor({ state: "detached" });

  await page.getByRole("switch", { name: "Satellite" }).press("Space");
  await expect.poll(() => cluster.run("m1", "wan", "links")).toContain("satellite");
});

test("a reply written in the mail catcher appears on the sample opportunity", async ({ browser }) => {
  const [cluster, stop] = await startCluster(1, 6);
  onTestFinished(stop);
  const page = await newPageAt(browser, cluster.at("sydney"));
  await page.goto(cluster.signInLinks[0] ?? "");
  const [catcher] = await Promise.all([
    page.context().waitForEvent("page"),
    page.getByRole("link", { name: "Mail catcher" }).click(),
  ]);
  await catcher.getByRole("link", { name: /^Delivery schedule/ }).click();
  await catcher.getByText("three monthly shipments").waitFor();
  expect(await axeViolations(catcher)).toEqual([]);
  await catcher.getByLabel("Subject").fill("Signed order");
  await catcher.getByRole("textbox", { name: "Message" }).fill("Please go ahead.");
  await catcher
    .getByLabel("Attachment")
    .setInputFiles({ name: "order.txt", mimeType: "text/plain", buffer: Buffer.from("Signed") });
  await catcher.getByRole("button", { name: "Send" }).click();
  await catcher.getByRole("link", { name: /^Signed order/ }).click();
  await catcher.getByRole("link", { name: "order.txt" }).waitFor();

  const [sample] = await cluster.list("sydney", "activity", 'subject == "Delivery schedule"');
  const deal = sample?.opportunity as { id: string };
  await page.goto(`/app/opportunity/${deal.id}`);
  await page.getByText("Please go ahead.").first().waitFor();
});
