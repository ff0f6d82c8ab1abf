import { createHmac } from "node:crypto";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer, type IncomingHttpHeaders } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import type { Locator, Page } from "playwright-core";
import { expect, onTestFinished } from "vitest";
import { addWorkflow, checkState, removeAfterTest } from "./automation";
import { signIn, test } from "./browser";
import type { Cluster } from "./cluster";
import { MailCatcher } from "./mail";

const click = (scope: Page | Locator, name: string) => scope.getByRole("button", { name, exact: true }).click();
const card = (scope: Page | Locator, name: string) => scope.getByRole("article", { name });
const textbox = (scope: Page | Locator, name: string) => scope.getByRole("textbox", { name, exact: true });

async function pick(page: Page, name: string, option: string) {
  const input = page.getByRole("dialog").getByRole("combobox", { name, exact: true });
  await input.click();
  await input.fill(option);
  await page
    .getByRole("option", { name: new RegExp(`^${option}`) })
    .first()
    .click();
}

async function chooseAction(page: Page, item: string, action: string) {
  await click(page, `Actions for ${item}`);
  await page.getByRole("menuitem", { name: action }).click();
}

async function create(cluster: Cluster, entity: string, fields: object): Promise<string> {
  const id = crypto.randomUUID();
  await cluster.run(
    "m1",
    "record",
    "create",
    entity,
    ...Object.entries({ id, territory: "sydney", ...fields }).map(([f, v]) => `${f}=${v}`),
  );
  return id;
}

test("a workflow built in the editor runs on a new record", async ({ cluster, open }) => {
  await create(cluster, "account", { name: "Numbat Sample" });
  const page = await open("m2");
  const dialog = page.getByRole("dialog");
  const addStep = async (scope: Page | Locator, name: string) => {
    await scope.getByRole("button", { name: "Add step" }).last().press("Enter");
    await page.getByRole("menuitem", { name }).press("Enter");
    await page.getByRole("menu").waitFor({ state: "detached" });
    await dialog.locator(":focus").waitFor();
  };
  await page.goto("/app/admin/workflows");
  await page.getByRole("link", { name: "New workflow" }).click();
  await textbox(page, "Name").fill("Welcome numbats");

  await card(page, "When a record is created").getByRole("button").first().press("Enter");
  await pick(page, "Object", "Account");
  await click(dialog, "Add condition");
  await pick(page, "Field", "Name");
  await dialog.getByLabel("Value for Name").fill("Numbat");
  await checkState(page, "workflow-trigger");
  await page.keyboard.press("Escape");
  await page.locator(":focus", { hasText: "Name contains Numbat" }).waitFor();

  await addStep(page, "Update the record");
  await pick(page, "Add a field to set", "Description");
  await textbox(dialog, "Description").fill("Welcome, ");
  await click(dialog, "Insert field");
  await page.getByRole("option", { name: "Name", exact: true }).click();
  await page.keyboard.type("!");
  await click(dialog, "Done");

  await addStep(page, "Check a condition");
  await click(dialog, "Edit as expression");
  await textbox(dialog, "Condition").fill("phone == null ");
  await click(dialog, "Done");
  const yes = page.getByRole("group", { name: "Yes" });
  await chooseAction(page, "Update the record", "Move elsewhere");
  await click(yes, "Move here");
  await card(yes, "Update the record").getByText("Welcome, [Name]!").waitFor();
  await addStep(yes, "Assign an owner");
  await click(dialog, "Done");

  await addStep(page, "Create another record");
  await pick(page, "Object", "Activity");
  await textbox(dialog, "Subject").fill("Call the numbat");
  await dialog.getByRole("textbox", { name: "Due" }).fill("3");
  await click(dialog, "Pick a value");
  await pick(page, "Owner", "Ana Reis");
  await pick(page, "Type", "Call");
  await checkState(page, "workflow-step");
  await click(dialog, "Done");

  await click(page, "Save and enable");
  await card(yes, "Assign an owner").getByText("New owner: a value is required").waitFor();
  await checkState(page, "workflow-error");
  await card(yes, "Assign an owner").locator(":focus").press("Enter");
  await pick(page, "New owner", "Ana Reis");
  await click(dialog, "Done");

  const refusal = page.waitForEvent("dialog").then((confirm) => confirm.dismiss());
  await page.getByRole("main").getByRole("link", { name: "Workflows", exact: true }).click();
  await refusal;

  await click(page, "Dry run");
  await pick(page, "Account", "Numbat Sample");
  await dialog.getByText("Welcome, Numbat Sample!").waitFor();
  await checkState(page, "workflow-dry-run");
  await click(dialog, "Close");

  await click(page, "Save and enable");
  await page.getByRole("heading", { name: "Welcome numbats" }).waitFor();
  removeAfterTest(cluster, "workflows/welcome-numbats");
  await checkState(page, "workflow-editor");

  await create(cluster, "account", { name: "Numbat Mining" });
  await click(page, "Runs");
  await page.getByRole("listitem").filter({ hasText: "Numbat Mining" }).getByText("Completed").click();
  await checkState(page, "workflow-runs");
  await page.getByRole("link", { name: "Open record" }).click();
  await page.getByText("Welcome, Numbat Mining!").waitFor();
  await page.getByText("Call the numbat").first().waitFor();
  await page.getByRole("region", { name: "Workflows" }).getByText("Completed").click();
  await click(page, "History");
  await page.getByText("Workflow “Welcome numbats”", { exact: true }).first().waitFor();
  await checkState(page, "workflow-record");
});

test("a template's timing, recipients and order can be changed", async ({ cluster, open }) => {
  const page = await open("m1");
  const dialog = page.getByRole("dialog");
  const saved = async () => (await (await cluster.get("m1", "workflows/remind-overdue-invoice")).json()).definition;
  await page.goto("/app/admin/workflows");
  await page.getByRole("link", { name: "Send an overdue invoice reminder" }).click();
  await click(page, "Edit");
  await textbox(dialog, "When").fill("12");
  await dialog.getByLabel("Unit").selectOption("hours");
  await dialog.getByRole("combobox", { name: "Before or after a date" }).selectOption("before that date");
  await checkState(page, "workflow-date");
  await click(dialog, "Done");
  await chooseAction(page, "Send an email", "Edit");
  await page.getByRole("menu").waitFor({ state: "detached" });
  await dialog.locator(":focus").waitFor();
  await pick(page, "Recipients", "ledger@example.org");
  await click(dialog, "Done");
  await page.getByRole("button", { name: "Actions for Check a condition" }).last().click();
  await page.getByRole("menuitem", { name: "Remove with its steps" }).click();
  await page.getByRole("menu").waitFor({ state: "detached" });
  await chooseAction(page, "Check a condition", "Move down");
  await card(page, "Check a condition").locator(":focus").waitFor();
  await click(page, "Save as disabled");
  await page.getByRole("switch", { checked: false }).waitFor();
  removeAfterTest(cluster, "workflows/remind-overdue-invoice");
  expect(await saved()).toMatchObject({
    trigger: { offset: "-12h" },
    steps: [{ type: "wait" }, { else: [{ to: ["contact | account", "ledger@example.org"] }] }],
  });

  await click(page, "Edit");
  await dialog.getByLabel("Start the workflow").selectOption("On a schedule");
  await dialog.getByLabel("Repeat").selectOption("Weekly on Tuesday");
  await dialog.getByLabel("Time of day").fill("07:30");
  await click(dialog, "Done");
  await click(page, "Save");
  await expect.poll(saved).toMatchObject({ trigger: { cron: "30 7 * * TUE" } });
});

test("a step updates a linked record, and the history shows a later edit that it kept", async ({ cluster, open }) => {
  await addWorkflow(
    cluster,
    "potoroo",
    `entity: opportunity
trigger: {type: created, condition: 'name == "Potoroo"'}
steps: [{type: wait, duration: 1d}, {type: update, set: {next_step: Call}}]`,
  );
  const page = await open("m1");
  const dialog = page.getByRole("dialog");
  await page.goto("/app/admin/workflows/potoroo");
  await card(page, "Update the record").getByText("Call").click();
  await pick(page, "Record to update", "Account");
  await pick(page, "Add a field to set", "Description");
  await textbox(dialog, "Description").fill("Has a deal");
  await checkState(page, "workflow-linked-record");
  await click(dialog, "Done");
  await click(page, "Save");
  await page.getByText("Version 2", { exact: true }).waitFor();

  const account = await create(cluster, "account", { name: "Potoroo Pumps" });
  const deal = crypto.randomUUID();
  await cluster.send("m1", "POST", "opportunity", { id: deal, name: "Potoroo", account });
  await cluster.send("m1", "PATCH", `account/${account}`, { description: "By hand" });
  await page.goto(`/app/opportunity/${deal}`);
  const history = page.getByRole("region", { name: "Workflows" });
  await history.getByText("Continues").waitFor();
  const [run = ""] = /[0-9a-f-]{36}/.exec(await cluster.run("m1", "workflow", "history", "potoroo")) ?? [];
  await cluster.run("m1", "job", "retry", run);
  await history.getByText("Kept a user's later edit: Description").waitFor();
  await checkState(page, "workflow-kept-edit");
});

test("on a phone: restore a version, stop runs, and export, delete and import a workflow", async ({
  cluster,
  open,
}) => {
  const yaml = (days: number) => `entity: account
trigger: {type: created, condition: 'name.startsWith("Dunnart")'}
steps:
  - {type: wait, duration: ${days}d}
  - {type: approval, to: [ana@example.com], subject: "Keep {{ name }}?", else: [{type: update, set: {description: ""}}]}`;
  await addWorkflow(cluster, "dunnart", yaml(2));
  const page = await open("m1", { phone: true, dark: true });
  const dialog = page.getByRole("dialog");
  await page.goto("/app/admin/workflows/dunnart");
  await card(page, "Request approval").getByText("Keep [Name]?").click();
  await textbox(dialog, "Message").fill("Please decide.");
  await checkState(page, "workflow-step-phone");
  await click(dialog, "Done");

  await cluster.send("m1", "POST", "workflows", { yaml: `name: dunnart\n${yaml(5)}` });
  await click(page, "Keep my changes");
  await click(page, "Save");
  await page.getByText("Version 3", { exact: true }).waitFor();
  await card(page, "Wait").getByText("2 days").waitFor();
  await click(page, "Versions");
  await page.getByLabel("Version").selectOption("2");
  await checkState(page, "workflow-versions-phone");
  await click(page, "Load into editor");
  await click(page, "Save");
  await page.getByText("Version 4", { exact: true }).waitFor();

  for (const name of ["Dunnart One", "Dunnart Two"]) await create(cluster, "account", { name });
  const run = (title: string) => page.getByRole("listitem").filter({ hasText: title });
  await click(page, "Runs");
  await run("Dunnart Two").getByText("Waiting").waitFor();
  await click(run("Dunnart One"), "Stop");
  await run("Dunnart One").getByText("Stopped", { exact: true }).waitFor();
  await click(page, "Stop all runs");
  await click(dialog, "Stop all runs");
  await page.getByText("Runs stopped: 1").waitFor();
  await page.getByRole("switch", { checked: false }).waitFor();
  await checkState(page, "workflow-runs-phone");

  await page.getByRole("main").getByRole("link", { name: "Workflows", exact: true }).click();
  const download = page.waitForEvent("download");
  await chooseAction(page, "dunnart", "Export YAML");
  const exported = await readFile(await (await download).path(), "utf8");
  await checkState(page, "workflow-list-phone");
  await chooseAction(page, "dunnart", "Delete");
  await click(dialog, "Delete");
  await page.getByRole("link", { name: "dunnart" }).waitFor({ state: "detached" });
  await click(page, "Import YAML");
  await textbox(dialog, "YAML").fill(exported.replace("5d", "soon"));
  await click(dialog, "Save as disabled");
  await dialog.getByText("steps.1.duration").waitFor();
  await textbox(dialog, "YAML").fill(exported);
  await click(dialog, "Save as disabled");
  await card(page, "Wait").getByText("5 days").waitFor();
  await page.getByRole("switch", { checked: false }).press("Space");
  await page.getByRole("switch", { checked: true }).waitFor();
});

test("a webhook's deliveries can be inspected, canceled, retried and replayed", async ({ cluster, open }) => {
  let status = 503;
  const accepted: { headers: IncomingHttpHeaders; body: string }[] = [];
  const receiver = createServer(async (request, response) => {
    const body = await text(request);
    if (status === 200) accepted.push({ headers: request.headers, body });
    response.writeHead(status).end();
  }).listen(0, "127.0.0.1");
  await once(receiver, "listening");
  onTestFinished(() => void receiver.close());
  const signedWith = (secret: string) =>
    accepted.some(({ headers, body }) => {
      const mac = createHmac("sha256", Buffer.from(secret.slice("whsec_".length), "base64"));
      mac.update(`${headers["webhook-id"]}.${headers["webhook-timestamp"]}.${body}`);
      return headers["webhook-signature"]?.includes(mac.digest("base64"));
    });

  const page = await open("m1");
  const dialog = page.getByRole("dialog");
  const readSecret = async () => {
    const secret = await textbox(dialog, "Signing secret").inputValue();
    await click(dialog, "Close");
    return secret;
  };
  await page.goto("/app/admin/webhooks");
  await click(page, "New webhook");
  await textbox(dialog, "Name").fill("kowari");
  await textbox(dialog, "URL").fill(`http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`);
  await checkState(page, "webhook-new");
  await click(dialog, "Save");
  const secret = await readSecret();
  const panel = page.getByRole("region", { name: "kowari" });
  await panel.getByText("Called only by workflows").waitFor();
  await chooseAction(page, "kowari", "Edit");
  await pick(page, "Events", "lead.restored"); // no other test restores a lead
  await page.keyboard.press("Tab");
  await click(dialog, "Save");
  await panel.getByText("lead.restored").waitFor();

  const lead = await create(cluster, "lead", { last_name: "Kowari" });
  for (const verb of ["delete", "restore"]) await cluster.run("m1", "record", verb, "lead", lead);
  await click(panel, "Delivery log");
  await panel.locator("summary").getByText("503").click();
  await checkState(page, "webhook-log");
  await click(panel, "Cancel");
  await panel.locator("summary").getByText("Canceled").waitFor();

  status = 200;
  await page.goto("/app/admin/jobs");
  await click(page, "Canceled");
  await click(page.getByRole("listitem").filter({ hasText: "kowari" }), "Retry");
  await expect.poll(() => signedWith(secret)).toBe(true);
  await click(page, "All");
  onTestFinished(() => cluster.send("m1", "POST", "job-queue/resume"));
  await click(page, "Pause queue");
  await click(dialog, "Pause queue");
  await dialog.waitFor({ state: "detached" });
  await checkState(page, "jobs-paused");
  await click(page.getByRole("alert"), "Resume");
  await page.getByRole("button", { name: "Pause queue" }).waitFor();

  await page.goto("/app/admin/webhooks");
  await chooseAction(page, "kowari", "Rotate secret");
  await click(dialog, "Rotate secret");
  const rotated = await readSecret();
  expect(signedWith(rotated)).toBe(false);
  await chooseAction(page, "kowari", "Replay deliveries");
  await dialog.getByLabel("Include successful deliveries").check();
  await click(dialog, "Send again");
  await expect.poll(() => signedWith(rotated)).toBe(true);

  await chooseAction(page, "kowari", "Edit");
  await dialog.getByRole("combobox", { name: "Events" }).press("Backspace");
  await page.keyboard.press("Tab");
  await click(dialog, "Save");
  await panel.getByText("Called only by workflows").waitFor();
  await panel.getByRole("switch").press("Space");
  await panel.getByText("Disabled:").waitFor();
  await chooseAction(page, "kowari", "Delete");
  await click(dialog, "Delete");
  await panel.waitFor({ state: "detached" });
});

test("a branch links to head office for workflows, webhooks and jobs, and lists its own jobs", async ({
  cluster,
  open,
}) => {
  await create(cluster, "lead", { last_name: "Potoroo" });
  await cluster.waitForSync();
  await cluster.send("sydney", "POST", "mass-updates", {
    verb: "patch",
    name: "Potoroo",
    entity: "lead",
    filter: 'last_name == "Potoroo"',
    set: { first_name: "Pat" },
  });
  const page = await open("sydney");
  for (const name of ["workflows/_new", "workflows", "webhooks", "jobs"]) {
    await page.goto(`/app/admin/${name}`);
    const link = page.getByRole("link", { name: "Open this page at head office" });
    expect(await link.getAttribute("href")).toContain(`/app/admin/${name}`);
    expect(await page.getByRole("main").getByRole("alert").count()).toBe(1);
  }
  await page
    .locator("summary", { hasText: /Mass update · Leads.*1 of 1/ })
    .first()
    .click();
  expect(await page.getByRole("button", { name: "Pause queue" }).count()).toBe(0);
  await checkState(page, "jobs-branch");
});

test("an email step sends a template as marketing email", async ({ cluster, open }) => {
  await cluster.create("m1", "message_template", {
    name: "Pademelon offer",
    subject: "For pademelons",
    body: "<p>Hi</p>",
  });
  await addWorkflow(
    cluster,
    "pademelon-offer",
    `entity: lead
trigger: {type: created, condition: last_name == "Pademelon"}
steps: [{type: email, to: [email], subject: Plain, body: Text}]`,
  );
  const page = await open("m1");
  const dialog = page.getByRole("dialog");
  await page.goto("/app/admin/workflows");
  await page.getByRole("link", { name: "pademelon-offer" }).click();
  await card(page, "Send an email").getByRole("button").first().press("Enter");
  await pick(page, "Template", "Pademelon offer");
  await dialog.getByRole("checkbox", { name: "Marketing email" }).check();
  await checkState(page, "workflow-email");
  await click(dialog, "Done");
  const saved = page.waitForResponse((r) => r.request().method() === "POST" && r.url().endsWith("/workflows"));
  await click(page, "Save");
  expect((await saved).ok()).toBe(true);

  await create(cluster, "lead", { last_name: "Pademelon", email: "pademelon@burrow.example" });
  const mail = await new MailCatcher(cluster).waitFor("pademelon@burrow.example", "For pademelons");
  expect(mail.text).toContain("/unsubscribe/");
});

test("the changes of one user are previewed and undone", async ({ cluster, browser }) => {
  const email = "numbat@example.com";
  await cluster.addUser(email, "Nina Numbat", "--site", "sydney", "--role", "manager");
  const id = await create(cluster, "lead", { last_name: "Numbat", first_name: "Right" });
  await cluster.waitForSync();
  const page = await signIn(browser, cluster.at("sydney"), email);
  onTestFinished(() => page.context().close());
  await page.goto(`/app/lead/${id}`);
  await page.locator("#edit-first_name").click();
  await textbox(page, "First name").fill("Wrong");
  await page.keyboard.press("Enter");
  await page.getByRole("heading", { name: "Wrong Numbat" }).waitFor();

  await page.goto("/app/admin/undo");
  await page.getByRole("combobox", { name: "User or API key" }).fill("nina numbat");
  await page.getByRole("textbox", { name: "Start of period" }).fill("2020-01-01 00:00");
  await click(page, "Preview");
  await page.getByRole("cell", { name: "Wrong → Right" }).waitFor();
  await checkState(page, "undo-preview");
  await click(page, "Revert 1 record");
  await page.getByText("1 record was reverted.").waitFor();
  expect(await cluster.list("sydney", "lead", 'last_name == "Numbat" && first_name == "Right"')).toHaveLength(1);
  await click(page, "Preview");
  await page.getByText(`There is nothing to undo for “${email}”.`).waitFor();
});
