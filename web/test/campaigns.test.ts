import type { Locator, Page } from "playwright-core";
import { expect, onTestFinished } from "vitest";
import { axeViolations, newPageAt, signIn, test } from "./browser";
import { startCluster } from "./cluster";
import { MailCatcher } from "./mail";

async function checkPage(page: Page, name: string) {
  const path = process.env.SCREENSHOTS && `${process.env.SCREENSHOTS}/campaign-${name}.png`;
  await page.screenshot({ path, animations: "disabled" }); // also ends transitions, which would affect the contrast
  expect(await axeViolations(page)).toEqual([]);
  expect(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth)).toBe(true);
}

const expectText = (where: Locator, text: string) =>
  expect.poll(() => where.textContent(), { timeout: 45_000 }).toContain(text);

test("a manager at a branch sends a campaign and sees the responses", { timeout: 240_000 }, async ({ browser }) => {
  const [cluster, stop] = await startCluster(1, 12);
  onTestFinished(stop);
  const mail = new MailCatcher(cluster);
  await cluster.addUser("mia@example.com", "Mia Chen", "--role", "manager", "--site", "sydney");
  const create = (...args: string[]) => cluster.run("sydney", "record", "create", ...args);
  const account = crypto.randomUUID();
  await create("account", `id=${account}`, "name=Fairground Supplies");
  const ids: Record<string, string> = {};
  for (const [name, ...fields] of [
    ["luc", "locale=fr"],
    ["ana"],
    ["bounce"],
    ["rival"],
    ["out", "has_opted_out_of_email=true"],
  ] as const) {
    ids[name] = crypto.randomUUID();
    const person = [`first_name=${name}`, "last_name=Visitor", `email=${name}@fair.example`];
    await create("contact", `id=${ids[name]}`, `account=${account}`, ...person, ...fields);
    await create("consent", `contact=${ids[name]}`, "purpose=newsletter", "given=2024-01-01T00:00:00Z");
  }
  await create("saved_view", "name=Visitors", "entity=contact", 'filter=last_name == "Visitor"', "shared=true");

  await cluster.run("sydney", "channel", "campaign", "create", "Notice", "--view", "Visitors", "--purpose", "events");
  expect(await cluster.run("sydney", "channel", "campaign", "show", "Notice")).toContain("no_consent: 4");

  const page = await signIn(browser, cluster.at("sydney"), "mia@example.com");
  const dialog = page.getByRole("dialog");
  const panel = (name: string) => page.getByRole("region", { name, exact: true });
  const press = (name: string, where: Locator | Page = page) =>
    where.getByRole("button", { name, exact: true }).click();
  const submit = async (name: string) => {
    await press(name, dialog);
    await dialog.waitFor({ state: "detached" });
  };
  await page.goto("/app/campaign");
  await page.getByRole("link", { name: "New catalog" }).waitFor();
  await checkPage(page, "list");
  await page.goto("/app/campaign/new");
  await page.locator("[name=name]").fill("Trade fair");
  await page.locator("[name=name]").press("Enter");

  await press("Edit", panel("Audience"));
  await dialog.getByPlaceholder("Copy from a saved view").first().click();
  await page.getByRole("option", { name: "Visitors" }).click();
  await panel("Exclusions").getByLabel("Filter expression").fill('first_name == "rival"');
  await checkPage(page, "audience");
  await submit("Save");
  await expectText(panel("Audience"), "Recipients3Skipped2Excluded1Opted out1");
  expect(await page.getByRole("button", { name: "Send email", exact: true }).count()).toBe(0);
  await press("Edit", panel("Email"));
  await dialog.getByLabel("Template").first().click();
  await page.getByRole("option", { name: "Catalog announcement" }).click();
  await dialog.getByLabel("Sender", { exact: true }).selectOption("sales@tradepost.example");
  await dialog.getByLabel("Emails per hour").fill("3600");
  await submit("Save");
  await checkPage(page, "draft");

  await press("Send test");
  await submit("Send test");
  await mail.waitFor("mia@example.com", "[Test] Notre nouveau catalogue");
  await press("Send or schedule");
  await dialog.getByLabel("Send later").fill("2099-01-01T09:00");
  await checkPage(page, "schedule");
  await submit("Schedule campaign");
  await press("Pause");
  await press("Send or schedule");
  expect(await mail.list("luc@fair.example")).toEqual([]);
  await dialog.getByLabel("Send later").fill("");
  await submit("Send now");
  await expectText(panel("Emails"), "Pending0Sent3Failed0Skipped2");

  await mail.reply(await mail.waitFor("ana@fair.example", "Our new catalog"), "Please send samples.");
  const { text } = await mail.waitFor("luc@fair.example", "Notre nouveau catalogue");
  const luc = await newPageAt(browser, cluster.at("m1"), { language: "fr", phone: true });
  await luc.goto(/http\S+\/unsubscribe\/[\w-]+/.exec(text)?.[0] ?? "");
  await checkPage(luc, "unsubscribe");
  await press("Se désabonner", luc);
  await luc.getByRole("heading", { name: "Désabonnement confirmé" }).waitFor();

  const results = () => cluster.run("sydney", "channel", "campaign", "show", "Trade fair");
  await expect.poll(results, { timeout: 45_000 }).toContain("replied: 1\nbounced: 1\nunsubscribed: 1");
  await page.reload();
  await expectText(panel("Responses"), "Replies1Bounces1Unsubscribes1");
  await page.getByRole("link", { name: "Unsubscribes" }).click();
  await page.getByText("luc@fair.example").waitFor();
  expect(await page.getByText("ana@fair.example").count()).toBe(0);
  await checkPage(page, "members");
  await page.goto(`/app/contact/${ids.ana}`);
  await expectText(panel("Timeline"), "Trade fair");
  await expectText(panel("Timeline"), "Please send samples.");
  await checkPage(page, "timeline");

  await cluster.addUser("root@example.com", "Rui Reis", "--role", "admin");
  const admin = await signIn(browser, cluster.at("m1"), "root@example.com");
  await admin.goto("/app/campaign");
  await admin.getByRole("link", { name: "New catalog" }).click();
  await admin.getByRole("link", { name: "Replies" }).waitFor();
  await checkPage(admin, "results");
  await admin.getByRole("link", { name: "Suppressed addresses" }).click();
  await admin.getByText("bounce@fair.example").waitFor();
  await checkPage(admin, "suppression");
});
