import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Locator } from "playwright-core";
import { expect, onTestFinished } from "vitest";
import { axeViolations, signIn, test } from "./browser";
import { type Cluster, startCluster } from "./cluster";

type Side = "sydney" | "m1";

const euros = (n: number) => ({ amount: `${n}.00`, currency: "EUR" });

// Each kind of dispute has 30 records. wins is the side whose value is the correct one.
const kinds: { entity: string; field: string; wins: Side; value: (n: number) => unknown }[] = [
  { entity: "account", field: "credit_limit", wins: "m1", value: euros },
  { entity: "opportunity", field: "amount", wins: "m1", value: euros },
  { entity: "account", field: "legal_name", wins: "m1", value: (n) => `Holding ${n} Pty Ltd` }, // held for review
  { entity: "lead", field: "title", wins: "m1", value: (n) => `Buyer ${n}` },
  { entity: "account", field: "website", wins: "m1", value: (n) => `https://shop${n}.example` },
  { entity: "account", field: "description", wins: "sydney", value: (n) => `Visit ${n}` },
  { entity: "contact", field: "title", wins: "sydney", value: (n) => `Engineer ${n}` },
  { entity: "contact", field: "email", wins: "sydney", value: (n) => `person${n}@example.com` },
  { entity: "opportunity", field: "stage", wins: "sydney", value: (n) => (n % 2 ? "Qualification" : "Proposal") },
  { entity: "opportunity", field: "description", wins: "sydney", value: (n) => `Offer ${n}` },
];

const records = Array.from({ length: 30 }, (_, i) => {
  const account = crypto.randomUUID();
  return [
    { entity: "account", record: account, fields: { name: `Harbor Supply ${i}`, territory: "sydney" } },
    { entity: "contact", record: crypto.randomUUID(), fields: { last_name: `Okafor ${i}`, account } },
    { entity: "opportunity", record: crypto.randomUUID(), fields: { name: `Refit ${i}`, account } },
    { entity: "lead", record: crypto.randomUUID(), fields: { last_name: `Varga ${i}`, territory: "sydney" } },
  ];
}).flat();

const disputes = kinds.flatMap((kind) =>
  records
    .filter(({ entity }) => entity === kind.entity)
    .map(({ record }, i) => ({ ...kind, record, sydney: kind.value(1000 + 2 * i), m1: kind.value(5001 + 2 * i) })),
);

// createConflicts edits every field at both sides of an outage. Head office edits half of them last.
async function createConflicts(cluster: Cluster) {
  const edit = (side: Side, list: typeof disputes) =>
    cluster.send(side, "POST", "mutations", {
      ops: list.map((d) => ({ op: "patch", entity: d.entity, record: d.record, fields: { [d.field]: d[side] } })),
    });
  const half = (parity: number) => disputes.filter((_, i) => i % 2 === parity);
  await cluster.send("m1", "POST", "mutations", { ops: records.map((r) => ({ op: "create", ...r })) });
  await cluster.waitForSync();
  await cluster.run("m1", "wan", "cut", "sydney");
  await edit("m1", half(0));
  await edit("sydney", disputes);
  await edit("m1", half(1));
  await cluster.run("m1", "wan", "heal", "sydney");
}

async function valuesAt(cluster: Cluster, node: Side) {
  const lists = await Promise.all(["account", "contact", "opportunity", "lead"].map((e) => cluster.list(node, e)));
  const byId = new Map(lists.flat().map((item) => [item.id, item]));
  return disputes.map((d) => byId.get(d.record)?.[d.field]);
}

// The test has its own cluster, because a bulk decision would close the items of other tests.
test("a manager resolves 300 mixed conflicts in at most 20 clicks, and undoes that", async ({ browser }) => {
  const [cluster, stop] = await startCluster(1, 1);
  onTestFinished(stop);
  await cluster.run("m1", "review", "resolve", "--dismiss-all"); // those of the sample data
  await cluster.addUser("mia@example.com", "Mia Manager", "--role", "manager", "--site", "sydney");
  await createConflicts(cluster);
  const page = await signIn(browser, cluster.at("sydney"), "mia@example.com");
  const button = (name: string) => page.getByRole("button", { name });
  let clicks = 0;
  const click = (target: Locator) => {
    clicks++;
    return target.click();
  };
  const choose = (label: string, value: string) => {
    clicks += 2;
    return page.getByRole("combobox", { name: label }).selectOption(value);
  };
  const decide = async (label: string, count: number) => {
    await page.getByText(`${count} matching items`, { exact: true }).waitFor();
    await click(button(label));
    await button(`Resolve ${count} items`).waitFor();
    expect(await axeViolations(page)).toEqual([]);
    await click(button(`Resolve ${count} items`));
    await page.getByRole("dialog").waitFor({ state: "detached" });
  };
  const expectValues = async (want: unknown[]) => {
    expect(await valuesAt(cluster, "sydney")).toEqual(want);
    await expect.poll(() => valuesAt(cluster, "m1"), { timeout: 60_000 }).toEqual(want);
  };

  await click(page.getByRole("link", { name: /^Needs review/ }));
  await page.getByText("Page 1 of 12").waitFor({ timeout: 60_000 });
  const before = await valuesAt(cluster, "sydney");
  for (const wins of ["sydney", "m1"] as const) {
    const correct = disputes.filter((d, i) => d.wins === wins && JSON.stringify(before[i]) === JSON.stringify(d[wins]));
    expect(correct.length).toBeGreaterThan(30);
    expect(correct.length).toBeLessThan(120);
  }
  expect(await page.getByRole("article").getByText("Money", { exact: true }).count()).toBe(25);
  expect(await page.getByRole("main").textContent()).not.toMatch(/[0-9a-f]{8}-[0-9a-f]{4}|patch|precondition/);
  expect(await axeViolations(page)).toEqual([]);

  await cluster.run("m1", "wan", "cut", "sydney");
  await click(button("Money"));
  await decide("Use head office’s values", 60);
  await click(button("Pending review"));
  await decide("Use head office’s values", 30);
  await click(button("Clear filters"));
  await choose("Record type", "lead");
  await decide("Use head office’s values", 30);
  await click(button("Clear filters"));
  await choose("Field", "website");
  await decide("Use head office’s values", 30);
  await click(button("Clear filters"));
  await decide("Use Sydney’s values", 150);
  expect(clicks).toBeLessThanOrEqual(20);
  await cluster.run("m1", "wan", "heal", "sydney");
  await expectValues(disputes.map((d) => d[d.wins]));
  await expect.poll(() => cluster.list("m1", "review", 'status == "open"'), { timeout: 60_000 }).toEqual([]);

  await page.reload();
  for (const open of [150, 180, 210, 240, 300]) {
    await button("Undo").click();
    await page.getByText(`${open} matching items`).waitFor();
  }
  await expectValues(before);
  await button("Next").click();
  await page.getByText("Page 2 of 12").waitFor();
});

test("a manager accepts a dismissed user's work, completes a blocked edit, and is warned of a final status", async ({
  browser,
}) => {
  const [cluster, stop] = await startCluster(1, 1);
  onTestFinished(stop);
  await cluster.run("m1", "review", "resolve", "--dismiss-all");
  await cluster.addUser("mia@example.com", "Mia Manager", "--role", "manager", "--site", "sydney");
  await cluster.addUser("ivo@example.com", "Ivo Leaver", "--role", "manager", "--site", "sydney");
  const [account, order, lead] = [crypto.randomUUID(), crypto.randomUUID(), crypto.randomUUID()];
  const save = (side: Side, op: string, entity: string, record: unknown, fields: object) =>
    cluster.send(side, "POST", "mutations", { ops: [{ op, entity, record, fields }] });
  await save("m1", "create", "account", account, { name: "Harbor Supply", territory: "sydney" });
  await save("m1", "create", "order", order, { account, order_date: "2026-03-02", status: "open" });
  await save("m1", "create", "lead", lead, { last_name: "Varga", first_name: "Old", territory: "sydney" });
  const [mia] = await cluster.list("m1", "user", 'email == "mia@example.com"');
  const [owned, unchanged] = [crypto.randomUUID(), { last_name: "Berg", owner: mia?.id }];
  await save("m1", "create", "lead", owned, { ...unchanged, territory: "sydney" });
  await cluster.waitForSync();
  const ivo = await signIn(browser, cluster.at("sydney"), "ivo@example.com");
  await cluster.run("m1", "wan", "cut", "sydney");
  await ivo.goto(`/app/lead/${lead}`);
  await ivo.locator("#edit-first_name").click();
  await ivo.getByRole("textbox", { name: "First name" }).fill("Ilona");
  await ivo.keyboard.press("Enter");
  await ivo.getByText("Saved locally").first().waitFor();
  await ivo.context().close();
  const [user] = await cluster.list("m1", "user", 'email == "ivo@example.com"');
  await save("m1", "patch", "user", user?.id, { active: false });
  const added = crypto.randomUUID();
  await save("sydney", "create", "account", added, { name: "Quay Stores" });
  await save("sydney", "create", "order", crypto.randomUUID(), { account: added, order_date: "2026-03-02" });
  const dir = await mkdtemp(join(tmpdir(), "reviews"));
  onTestFinished(() => rm(dir, { recursive: true }));
  await writeFile(join(dir, "fair.csv"), "external_id,name\nF1,Keel\nF2,Mast\n");
  await cluster.run("sydney", "import", "account", join(dir, "fair.csv"));
  await save("sydney", "patch", "lead", owned, { ...unchanged, title: "Boss" });
  const titles = ["--entity", "lead", "--expression", 'title != "Boss"', "--message", "Too informal"];
  await cluster.run("m1", "schema", "rule", "add", "titles", ...titles);
  const rule = ["--entity", "account", "--field", "email", "--expression", "has(email)", "--message", "Enter one"];
  await cluster.run("m1", "schema", "rule", "add", "email", ...rule);
  await save("m1", "patch", "order", order, { status: "confirmed" }); // it cannot become open again
  for (const status of ["on_hold", "open"]) await save("sydney", "patch", "order", order, { status });
  await cluster.run("m1", "wan", "heal", "sydney");
  await cluster.waitForSync();

  const page = await signIn(browser, cluster.at("sydney"), "mia@example.com");
  await page.getByRole("link", { name: /^Needs review/ }).click();
  const card = page.getByRole("article", { name: /^Ivo Leaver lost access, but made 1 change at Sydney/ });
  await card.getByText("First name: Ilona (now: Old)").waitFor();
  expect(await axeViolations(page)).toEqual([]);
  await page.getByRole("button", { name: "Use head office’s values" }).click();
  await page.getByRole("checkbox", { name: /^Also replace values/ }).check();
  await page.getByRole("region", { name: "Cannot be undone" }).getByText("Confirmed").waitFor();
  await page.getByRole("button", { name: "Cancel" }).click();
  await page.getByRole("button", { name: "Dismiss all" }).click();
  await page
    .getByRole("alert", { name: "will not be saved" })
    .getByText(/^ORD-.* · Quay Stores/)
    .waitFor();
  await page.getByRole("button", { name: "Cancel" }).click();
  await card.getByRole("button", { name: "Discard this work" }).click();
  await page.getByRole("alert", { name: "will not be saved" }).waitFor();
  await page.getByRole("dialog").getByRole("button", { name: "Discard this work" }).click();
  await card.waitFor({ state: "detached" });
  await page.getByRole("button", { name: "Undo", exact: true }).click();
  await card.getByRole("button", { name: "Accept this work" }).click();
  await card.waitFor({ state: "detached" });
  const single = page.getByRole("article", { name: "Too informal" });
  await single.getByText("Boss (now: empty)").waitFor();
  expect(await single.textContent()).not.toMatch(/Owner|Last name/);
  await single.getByRole("button", { name: "Discard this work" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Discard this work" }).click();
  await single.waitFor({ state: "detached" });
  const imported = page.getByRole("article").filter({ hasText: "Keel" });
  await imported.getByLabel("Keel · Email").fill("keel");
  expect(await imported.getByRole("button", { name: "Retry edit" }).isDisabled()).toBe(true);
  await imported.getByLabel("Keel · Email").fill("info@keel.example");
  await imported.getByRole("button", { name: "Retry edit" }).click();
  await imported.getByText('"Mast": Email: Enter one', { exact: true }).waitFor();
  await imported.getByLabel("Mast · Email").fill("info@mast.example");
  await imported.getByRole("button", { name: "Retry edit" }).click();
  await imported.waitFor({ state: "detached" });
  expect(await cluster.list("sydney", "account", 'name == "Mast" && email == "info@mast.example"')).toHaveLength(1);
  const blocked = page.getByRole("article", { name: "Email: Enter one" });
  await blocked.getByText(/^ORD-.* · Quay Stores/).waitFor();
  await blocked.getByRole("textbox", { name: "Email" }).fill("quay@example.com");
  expect(await blocked.textContent()).not.toContain("Not available");
  await blocked.getByRole("button", { name: "Retry edit" }).click();
  await blocked.waitFor({ state: "detached" });
  await cluster.waitForSync();
  expect(await cluster.list("m1", "order", 'account.email == "quay@example.com"')).toHaveLength(1);
  expect(await cluster.list("m1", "lead", 'first_name == "Ilona" && last_name == "Varga"')).toHaveLength(1);
});

test("billing pages warn of a payment that awaits review because its customer moved", async ({ browser }) => {
  const [cluster, stop] = await startCluster(1, 1);
  onTestFinished(stop);
  await cluster.run("m1", "review", "resolve", "--dismiss-all");
  await cluster.addUser("bea@example.com", "Bea Billing", "--role", "billing");
  const account = crypto.randomUUID();
  const save = (side: Side, op: string, entity: string, record: string, fields: object) =>
    cluster.send(side, "POST", "mutations", { ops: [{ op, entity, record, fields }] });
  await save("m1", "create", "account", account, { name: "Harbor Supply", territory: "sydney" });
  await cluster.waitForSync();
  await cluster.run("m1", "wan", "cut", "sydney");
  await save("m1", "patch", "account", account, { territory: "headoffice" });
  const payment = { account, payment_date: "2026-03-02", amount: euros(500) };
  await save("sydney", "create", "payment", crypto.randomUUID(), payment);
  await cluster.run("m1", "wan", "heal", "sydney");
  await cluster.waitForSync();

  const page = await signIn(browser, cluster.at("m1"), "bea@example.com");
  const warning = page.getByRole("alert").filter({ hasText: "payments await review" });
  for (const path of ["/app/dashboards", "/app/insights/receivables"]) {
    await page.goto(path);
    await warning.waitFor();
  }
  await warning.getByRole("link", { name: "Needs review" }).click();
  const saveAgain = page.getByRole("button", { name: "Save again" });
  await saveAgain.click();
  await saveAgain.waitFor({ state: "detached" });
  await page.goto("/app/insights/receivables");
  await page.getByRole("link", { name: "Harbor Supply" }).first().waitFor();
  expect(await warning.count()).toBe(0);
});
