import type { Page } from "playwright-core";
import { expect } from "vitest";
import { addWorkflow, checkState } from "./automation";
import { axeViolations, signIn, test } from "./browser";
import { MailCatcher } from "./mail";

// Test files run concurrently on one cluster. To keep them from interfering, only this file takes a branch
// offline, and it uses only this branch.
const offlineBranch = "lagos";

test("a value overwritten in a conflict can be restored with one click", { tags: ["smoke"] }, async ({
  cluster,
  open,
}) => {
  const [local, remote] = ["sydney", offlineBranch];
  const id = crypto.randomUUID();
  const phone = async (node: string) => {
    const account = await cluster.run(node, "record", "get", "account", id, "-o", "json").catch(() => "{}");
    return JSON.parse(account).record?.phone;
  };
  const expectPhone = (node: string, value: string) => expect.poll(() => phone(node), { timeout: 30_000 }).toBe(value);
  const setPhone = (node: string, value: string) =>
    cluster.run(node, "record", "update", "account", id, `phone=${value}`);

  const fields = { id, name: "Harbour Lights", phone: "5550 0100", territory: "key-accounts" };
  await cluster.run("m1", "record", "create", "account", ...Object.entries(fields).map(([f, v]) => `${f}=${v}`));
  await Promise.all([expectPhone(local, "5550 0100"), expectPhone(remote, "5550 0100")]);

  await cluster.run("m1", "wan", "cut", remote);
  try {
    await setPhone(local, "5550 0200");
    await setPhone(remote, "5550 0300");
  } finally {
    await cluster.run("m1", "wan", "heal", remote);
  }

  const page = await open(local);
  await page.goto("/app/reviews");
  const item = page.getByRole("article").filter({ hasText: "5550 0300" });
  await item.getByText("5550 0200", { exact: true }).waitFor();
  await item.getByText("5550 0300", { exact: true }).waitFor();
  expect(await axeViolations(page)).toEqual([]);
  const overwritten = (await phone(local)) === "5550 0300" ? "5550 0200" : "5550 0300";
  await item.getByRole("button", { name: "Use this value" }).click();
  await item.waitFor({ state: "detached" });
  await Promise.all([expectPhone(local, overwritten), expectPhone(remote, overwritten)]);
});

test("an offline branch is shown as offline, with its pending changes", async ({ cluster, open }) => {
  const page = await open(offlineBranch);
  await page.goto("/app/fleet");
  const local = page.getByRole("row", { name: /\(this node\)/ });
  await local.getByText("Up to date", { exact: true }).waitFor();
  await cluster.run("m1", "wan", "cut", offlineBranch);
  try {
    await cluster.run(offlineBranch, "record", "create", "account", "name=Made alone");
    await local.getByText("Offline", { exact: true }).waitFor({ timeout: 45_000 });
    await page.getByRole("status").getByText("1 change pending").waitFor();
    await page.getByRole("button", { name: /Offline, 1 change pending, Last synced: .*, Oldest pending: / }).waitFor();
    await page
      .getByRole("row", { name: /Amsterdam/ })
      .getByText("before your branch went offline")
      .waitFor();
  } finally {
    await cluster.run("m1", "wan", "heal", offlineBranch);
  }
  await local.getByText("Up to date", { exact: true }).waitFor({ timeout: 60_000 });
  await page.getByRole("status").getByText("All nodes healthy").waitFor({ timeout: 30_000 });
  expect(await axeViolations(page)).toEqual([]);
});

test("a file attached offline reaches the masters after the branch reconnects", async ({ cluster, open }) => {
  const page = await open(offlineBranch);
  const id = crypto.randomUUID();
  const account = [`id=${id}`, "name=Signal Box", "territory=lagos"];
  await cluster.run(offlineBranch, "record", "create", "account", ...account, "--wait", "committed");
  const files = async (node: string) =>
    JSON.parse(await cluster.run(node, "record", "file", "list", "account", id, "-o", "json"));
  await page.goto(`/app/account/${id}`);
  const pendingBadge = page.getByRole("region", { name: "Files" }).getByText("Pending sync", { exact: true });
  const content = "tide table ".repeat(20_000);
  await cluster.run("m1", "wan", "cut", offlineBranch);
  try {
    const file = {
      name: "tides <img src=x onerror=alert(1)>.txt",
      mimeType: "text/plain",
      buffer: Buffer.from(content),
    };
    await page.locator("input[type=file]").setInputFiles(file);
    await page.getByRole("link", { name: "tides <img" }).waitFor();
    await pendingBadge.waitFor();
    expect(JSON.stringify(await files("m1"))).not.toContain("tides");
  } finally {
    await cluster.run("m1", "wan", "heal", offlineBranch);
  }
  await expect.poll(async () => JSON.stringify(await files("m1")), { timeout: 30_000 }).toContain("tides");
  const [, file = ""] = /"id": *"([^"]+)"/.exec(JSON.stringify(await files("m1"))) ?? [];
  expect(await cluster.run("m1", "record", "file", "get", file)).toBe(content);
  await pendingBadge.waitFor({ state: "detached" });

  await page.getByRole("button", { name: "Delete tides" }).click();
  await page.getByRole("link", { name: "tides <img" }).waitFor({ state: "detached" });
  await page.getByRole("button", { name: "Undo" }).click();
  await page.getByRole("link", { name: "tides <img" }).waitFor();
});

test("mentions and followed changes reach a colleague while the branch is offline", async ({ cluster, browser }) => {
  const id = crypto.randomUUID();
  await cluster.run(
    offlineBranch,
    "record",
    "create",
    "account",
    `id=${id}`,
    "name=Reef Rigging",
    `territory=${offlineBranch}`,
  );
  await cluster.addUser("wen@example.com", "Wen Writer", "--role", "sales", "--site", offlineBranch);
  await cluster.addUser("yul@example.com", "Yul Reader", "--role", "billing", "--site", offlineBranch);
  await cluster.waitForSync(offlineBranch);
  const [writer, reader] = [
    await signIn(browser, cluster.at(offlineBranch), "wen@example.com"),
    await signIn(browser, cluster.at(offlineBranch), "yul@example.com"),
  ];
  await cluster.run("m1", "wan", "cut", offlineBranch);
  try {
    for (const page of [writer, reader]) await page.goto(`/app/account/${id}`);
    await reader.getByRole("button", { name: "Follow", exact: true }).click();
    await expect.poll(() => cluster.list(offlineBranch, "follow", `record == "${id}"`)).toHaveLength(1);
    await writer.getByLabel("Notes").fill("Is their invoice paid, @Yul Reader?");
    await writer.keyboard.press("Control+Enter");
    await writer.getByRole("link", { name: "Is their invoice paid" }).waitFor();
    await cluster.run(offlineBranch, "record", "update", "account", id, "industry=Marine");

    await reader.getByRole("button", { name: /^Notifications/ }).click();
    const list = reader.getByRole("dialog");
    await list.getByText("Wen Writer mentioned you · Reef Rigging").waitFor();
    await list.getByText("changed Industry").waitFor();
    await list.getByRole("button", { name: "Mark all as read" }).click();
    await list.getByRole("button", { name: "Mark all as read" }).waitFor({ state: "detached" });
  } finally {
    await cluster.run("m1", "wan", "heal", offlineBranch);
  }
  await expect
    .poll(() => cluster.list("m1", "notification_state", 'owner.email == "yul@example.com"'), { timeout: 60_000 })
    .toMatchObject([{ read: { length: 2 } }]);
  const atHeadOffice = await signIn(browser, cluster.at("m1"), "yul@example.com");
  await atHeadOffice.getByRole("button", { name: /^Notifications/ }).click();
  await atHeadOffice.getByText("Wen Writer mentioned you").waitFor();
  expect(await atHeadOffice.getByText("Unread", { exact: true }).count()).toBe(0);
});

// It uses a lead, because admin.test.ts takes away the sales role's permission to edit accounts.
test("sales starts a workflow and a manager approves it, both while offline", async ({ cluster, browser }) => {
  for (const role of ["sales", "manager"])
    await cluster.addUser(`bettong.${role}@example.com`, `Bettong ${role}`, "--role", role, "--site", offlineBranch);
  await addWorkflow(
    cluster,
    "bettong-terms",
    `label: Ask for better terms
entity: lead
trigger: {type: button, condition: 'last_name == "Bettong Trading"'}
steps:
  - {type: approval, to: [bettong.manager@example.com], subject: "Better terms for {{ last_name }}"}
  - {type: notify, to: [owner], subject: Terms were approved}
  - {type: update, set: {description: Terms granted}}`,
  );
  const [owner] = await cluster.list("m1", "user", 'email == "bettong.sales@example.com"');
  const id = crypto.randomUUID();
  await cluster.run(
    "m1",
    "record",
    "create",
    "lead",
    `id=${id}`,
    "last_name=Bettong Trading",
    `owner=${owner?.id}`,
    `territory=${offlineBranch}`,
  );
  const openAs = async (role: string) => {
    const email = `bettong.${role}@example.com`;
    await cluster.waitForSync(offlineBranch);
    const page = await signIn(browser, cluster.at(offlineBranch), email);
    await page.goto(`/app/lead/${id}`);
    return page;
  };
  const clickOffline = async (page: Page, name: string) => {
    await cluster.run("m1", "wan", "cut", offlineBranch);
    try {
      await page.getByRole("button", { name, exact: true }).click();
      await page.getByRole("region", { name: "Workflows" }).getByText("Waiting for head office").waitFor();
    } finally {
      await cluster.run("m1", "wan", "heal", offlineBranch);
    }
  };
  const [sales, manager] = [await openAs("sales"), await openAs("manager")];

  await clickOffline(sales, "Ask for better terms");
  await sales.getByRole("alert", { name: "Waiting for approval" }).getByText("Bettong manager").waitFor();
  expect(await sales.getByRole("button", { name: "Approve", exact: true }).count()).toBe(0);

  await manager
    .getByRole("alert", { name: "Your approval is needed" })
    .getByText("Better terms for Bettong Trading")
    .waitFor();
  await checkState(manager, "workflow-approval");
  await clickOffline(manager, "Approve");
  await sales.getByText("Terms granted").waitFor();
  await sales.getByText("Approved: Better terms for Bettong Trading").waitFor();
  await sales.getByText("Note · Workflow “Bettong terms”").nth(1).waitFor();
  await sales.getByRole("region", { name: "Workflows" }).getByText("Completed").waitFor();
  await sales.getByRole("button", { name: "Notifications" }).click();
  await sales.getByRole("dialog").getByText("Workflow “Bettong terms”").nth(1).waitFor();
  await checkState(sales, "workflow-notification");
});

test("a quote emailed from an offline branch arrives once, and the reply shows on the deal", async ({
  cluster,
  browser,
}) => {
  const catcher = new MailCatcher(cluster);
  const email = "ngozi@lagoon.example";
  await cluster.addUser("femi@example.com", "Femi Seller", "--role", "sales", "--site", offlineBranch);
  await cluster.waitForSync(offlineBranch);
  const create = (entity: string, fields: object) => cluster.create(offlineBranch, entity, fields);
  const account = await create("account", { name: "Lagoon Ferries", territory: offlineBranch });
  const contact = await create("contact", { first_name: "Ngozi", last_name: "Eze", email, account });
  const opportunity = await create("opportunity", {
    name: "New seats",
    account,
    stage: "Prospecting",
    close_date: "2040-01-31",
  });
  const quote = await create("quote", { quote_date: "2040-01-02", account, contact, opportunity });
  await create("quote_line", { quote, description: "Seat", quantity: "40", unit_price: "120" });
  const page = await signIn(browser, cluster.at(offlineBranch), "femi@example.com");
  const dialog = page.getByRole("dialog", { name: "New email" });
  const timeline = page.getByRole("region", { name: "Timeline" });

  await cluster.run("m1", "wan", "cut", offlineBranch);
  try {
    await page.goto(`/app/quote/${quote}`);
    await page.getByRole("button", { name: "Send email" }).click();
    await dialog.getByRole("textbox", { name: "Message" }).fill("Here is our offer.");
    await dialog.getByText("Your branch is offline").waitFor({ timeout: 60_000 });
    await checkState(page, "email-offline-compose");
    await dialog.getByRole("button", { name: "Send", exact: true }).dblclick();
    await timeline.getByRole("button", { name: "Cancel sending" }).click();
    await timeline.getByRole("button", { name: "Send", exact: true }).click();
    await timeline.getByText("Queued", { exact: true }).waitFor();
    await timeline.getByRole("link", { name: /\.pdf/ }).waitFor();
    await checkState(page, "email-offline-queued");
    expect(await catcher.list(email)).toEqual([]);
  } finally {
    await cluster.run("m1", "wan", "heal", offlineBranch);
  }

  await timeline.getByText("Sent", { exact: true }).waitFor({ timeout: 60_000 });
  const mail = await catcher.waitFor(email);
  expect(mail.attachments.map((file) => atob(file.data).slice(0, 5))).toEqual(["%PDF-"]);
  await page.goto(`/app/opportunity/${opportunity}`);
  await timeline.getByText("Here is our offer.").waitFor();
  await catcher.reply(mail, "We accept.");
  const reply = timeline.getByRole("article", { name: /^Re: / });
  await reply.getByText("We accept.").waitFor();
  await checkState(page, "email-reply-on-deal");
  expect(await reply.textContent()).not.toContain("Here is our offer.");
  await reply.getByRole("button", { name: "Show quoted text" }).click();
  await reply.getByText("Here is our offer.").waitFor();
  expect(await catcher.list(email)).toHaveLength(1);
  await page.context().close();
});
