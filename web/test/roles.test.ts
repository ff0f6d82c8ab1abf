import type { Browser, Locator, Page } from "playwright-core";
import { expect } from "vitest";
import { isoDate } from "../src/ui/dates";
import { axeViolations, signIn, test } from "./browser";
import type { Cluster } from "./cluster";

// The daily tasks of the built-in roles, each starting at Home. No test here signs in as an administrator.

// A Worker is a signed-in user whose clicks are counted. Typing does not move the focus, so a field that does not
// already have it costs a click.
class Worker {
  private clicks = 0;
  constructor(
    readonly page: Page,
    readonly email: string,
  ) {}

  async click(target: Locator) {
    this.clicks++;
    await target.click();
  }

  button = (name: string) => this.click(this.page.getByRole("button", { name, exact: true }));

  async type(field: Locator, text: string) {
    await field.and(this.page.locator(":focus")).waitFor();
    await this.page.keyboard.insertText(text);
  }

  async pick(field: Locator, text: string) {
    await this.type(field, text);
    await this.click(this.page.getByRole("option", { name: new RegExp(`^(?!Create).*${text}`) }).first());
  }

  // finish checks the clicks since the last call.
  finish(task: string, limit: number) {
    console.log(`${task}: ${this.clicks} clicks (at most ${limit})`);
    expect(this.clicks).toBeLessThanOrEqual(limit);
    this.clicks = 0;
  }

  async goHome() {
    await this.page.getByRole("link", { name: "Home", exact: true }).click();
    await this.page.getByRole("heading", { level: 1, name: "Home" }).waitFor();
  }
}

async function hire(cluster: Cluster, browser: Browser, name: string, role: string, node = "sydney"): Promise<Worker> {
  const email = `${name.toLowerCase().replace(" ", ".")}@example.com`;
  await cluster.addUser(email, name, "--role", role, "--site", "sydney");
  return new Worker(await signIn(browser, cluster.at(node), email), email);
}

async function create(cluster: Cluster, entity: string, fields: Record<string, string>): Promise<string> {
  const id = crypto.randomUUID();
  await cluster.run(
    "sydney",
    "record",
    "create",
    entity,
    ...Object.entries({ id, ...fields }).map(([f, v]) => `${f}=${v}`),
  );
  return id;
}

const inDays = (n: number) => isoDate(new Date(), n);

test("sales: log a call, create a deal, win it and quote it", { tags: ["smoke"] }, async ({ cluster, browser }) => {
  const account = await create(cluster, "account", { name: "Possum Freight", territory: "sydney", currency: "AUD" });
  const contact = await create(cluster, "contact", { first_name: "Noor", last_name: "Quibell", account });
  const user = await hire(cluster, browser, "Sam Seller", "sales");
  const { page } = user;
  const dialog = page.getByRole("dialog");

  await user.button("Log call");
  await user.pick(dialog.getByRole("combobox", { name: "Contact" }), "Quibell");
  await user.type(dialog.getByLabel("Notes"), "Wants a price for pallets");
  await user.button("In 3 days");
  await user.button("Save");
  await page.getByRole("region", { name: "My tasks" }).getByText("Follow up: Wants a price for pallets").waitFor();
  user.finish("log a call and set a follow-up", 5);
  const logged = await cluster.list("sydney", "activity", `contact == "${contact}" && account == "${account}"`);
  expect(logged.map((a) => `${a.kind} ${a.due_date}`).sort()).toEqual(["call undefined", `task ${inDays(3)}`]);

  await user.button("New opportunity");
  await user.type(dialog.getByRole("textbox", { name: "Name" }), "Pallets for Possum");
  await user.click(dialog.getByRole("combobox", { name: "Account" }));
  await user.pick(dialog.getByRole("combobox", { name: "Account" }), "Possum Freight");
  await expect.poll(() => dialog.getByLabel("Currency for Amount").inputValue()).toBe("AUD");
  await page.keyboard.press("Tab");
  await page.keyboard.press("Tab");
  await user.type(dialog.getByRole("textbox", { name: "Amount", exact: true }), "4200");
  await user.button("Save");
  await page.getByRole("heading", { level: 1, name: "Pallets for Possum" }).waitFor();
  user.finish("create a deal", 4);

  await user.goHome();
  await user.click(
    page.getByRole("region", { name: "Opportunities closing soon" }).getByRole("link", { name: "Pallets for Possum" }),
  );
  await user.button("Mark as won");
  await page.getByRole("button", { name: "Mark as won" }).waitFor({ state: "detached" });
  await user.click(page.getByRole("link", { name: "Create quote" }));
  await page.getByLabel("Product, line 1").waitFor();
  await user.button("Save");
  await page.waitForURL(/\/quote\/[0-9a-f-]{36}/);
  user.finish("win a deal and create its quote", 4);
  const total = { amount: "4200.00", currency: "AUD" };
  await expect
    .poll(() => cluster.list("m1", "quote", `account == "${account}"`))
    .toMatchObject([{ total, opportunity: { title: "Pallets for Possum" } }]);
  expect(await cluster.list("m1", "opportunity", `account == "${account}"`)).toMatchObject([
    { stage: "Closed Won", close_date: inDays(0) },
  ]);
  const rates = await cluster.list("m1", "exchange_rate", `currency == "AUD" && valid_from <= date("${inDays(0)}")`);
  const rate = rates.sort((a, b) => String(a.valid_from).localeCompare(String(b.valid_from))).at(-1)?.rate;
  const euros = Math.round(Math.round(420_000 / Number(rate)) / 100);
  await user.goHome();
  await page
    .getByRole("link", { name: /^Won this month/ })
    .getByText(new RegExp(`(€|EUR\\s)${euros.toLocaleString("en")}`))
    .waitFor();
});

test("sales: the stage bar moves a deal, and losing it needs a reason", async ({ cluster, browser }) => {
  const user = await hire(cluster, browser, "Lou Closer", "sales", "m2");
  const account = await create(cluster, "account", { name: "Gecko Glass", territory: "sydney" });
  const id = await create(cluster, "opportunity", { name: "Gecko windows", account, "owner.email": user.email });
  await expect.poll(() => cluster.list("m2", "opportunity", `id == "${id}"`)).toHaveLength(1);
  const { page } = user;
  await page.goto(`/app/opportunity/${id}`);
  await user.button("Negotiation");
  await page.getByRole("region", { name: "Timeline" }).getByText("Prospecting → Negotiation").waitFor();
  expect(await axeViolations(page, true)).toEqual([]);
  await user.button("Mark as lost…");
  await user.button("Mark as lost");
  await user.click(page.getByText("No budget"));
  await user.button("Mark as lost");
  await page.getByRole("button", { name: "Reopen" }).waitFor();
  expect(await cluster.list("m2", "opportunity", `id == "${id}"`)).toMatchObject([
    { stage: "Closed Lost", lost_reason: "No budget" },
  ]);

  const current = page.getByRole("list", { name: "Stage" }).locator("[aria-current]");
  await page.getByRole("region", { name: "Timeline" }).getByText("→ Closed Lost").waitFor();
  await user.button("Reopen");
  await current.getByText("Negotiation").waitFor();
  await user.button("Mark as won");
  await page.getByRole("button", { name: "Reopen" }).waitFor();
  await user.button("Undo");
  await current.getByText("Negotiation").waitFor();

  const [colleaguesDeal] = await cluster.list(
    "m2",
    "opportunity",
    'owner.name == "Olivia Bennett" && stage == "Prospecting"',
  );
  await page.goto(`/app/opportunity/${colleaguesDeal?.id}`);
  await page.getByRole("link", { name: "Create quote" }).waitFor();
  await expect.poll(() => page.getByRole("button", { name: /^(Edit|Mark as|Qualification)/ }).count()).toBe(0);
});

test("sales: pickers rank by account, warn about another, and create in place", async ({ cluster, browser }) => {
  const [own, other] = await Promise.all(
    ["Yabby Marine", "Dugong Docks"].map((name) =>
      create(cluster, "account", { name, territory: "sydney", currency: "NZD" }),
    ),
  );
  await create(cluster, "contact", { last_name: "Aardman", account: other as string });
  await create(cluster, "contact", { last_name: "Zwick", account: own as string });
  await create(cluster, "product", { name: "Mooring buoy", code: "BUOY", unit_price: "80 EUR" });
  const { page } = await hire(cluster, browser, "Pia Picker", "sales");
  await page.goto(`/app/quote/new?account=${encodeURIComponent(JSON.stringify({ id: own, title: "Yabby Marine" }))}`);
  const picker = page.getByRole("combobox", { name: "Contact" });
  await picker.click();
  await expect.poll(() => page.getByRole("option").first().textContent()).toBe("ZwickYabby Marine");
  await page.getByRole("option", { name: "Aardman" }).click();
  await page.getByText("Aardman belongs to Dugong Docks, not to Yabby Marine.").waitFor();

  await picker.fill("Ida Newcomb");
  await page.getByRole("option", { name: "Create “Ida Newcomb”" }).click();
  expect(await page.getByRole("dialog").getByLabel("Last name").inputValue()).toBe("Newcomb");
  expect(await axeViolations(page)).toEqual([]);
  await page.keyboard.press("Control+Enter");
  await expect.poll(() => picker.inputValue()).toBe("Ida Newcomb");
  expect(await cluster.list("sydney", "contact", 'last_name == "Newcomb"')).toMatchObject([{ account: { id: own } }]);
  expect(page.url()).toContain("/quote/new");

  await page.getByRole("button", { name: "Add line" }).click();
  await page.getByLabel("Product, line 1").fill("BUOY");
  await page.keyboard.press("Enter");
  await page.getByText("This product has no price in NZD.").waitFor();
});

test("service: answer and close a case; a note mentions a colleague and stays internal", async ({
  cluster,
  browser,
}) => {
  const user = await hire(cluster, browser, "Vic Helper", "service");
  const colleague = await hire(cluster, browser, "Xena Expert", "service");
  const account = await create(cluster, "account", { name: "Koala Kitchens", territory: "sydney" });
  const contact = await create(cluster, "contact", {
    first_name: "Kit",
    last_name: "Marlow",
    account,
    portal: "true",
    email: "kit@koala.example",
  });
  const fields = { account, contact, status: "assigned", "owner.email": user.email };
  const [first, second] = [
    await create(cluster, "case", { subject: "A hinge squeaks", ...fields }),
    await create(cluster, "case", { subject: "A door is warped", ...fields }),
  ];
  const { page } = user;
  const reply = page.getByRole("textbox", { name: "Your reply" });

  await user.click(page.getByRole("region", { name: "My cases" }).getByRole("link", { name: "A hinge squeaks" }));
  await user.click(reply);
  await user.type(reply, "A drop of oil will do. ".repeat(40));
  const box = async (name: string) =>
    (await page.getByRole("region", { name, exact: true }).boundingBox()) ?? { x: 0, width: 0 };
  const [conversation, customer] = [await box("Current case"), await box("Customer")];
  expect(conversation.width).toBeGreaterThan(600);
  expect(customer.x + customer.width).toBeLessThanOrEqual(1440);
  await user.button("Reply and resolve");
  await page.getByRole("button", { name: "Reopen" }).waitFor();
  user.finish("answer and close a case", 4);
  expect(await cluster.list("sydney", "case", `id == "${first}"`)).toMatchObject([{ status: "closed" }]);
  expect(await cluster.list("sydney", "message", `case == "${first}"`)).toHaveLength(1);

  await page.getByRole("button", { name: "A door is warped" }).click();
  await user.button("Saved replies");
  await page.getByRole("menuitem", { name: "Ask for a photo" }).click();
  expect(await reply.inputValue()).toMatch(/^Hello Kit,.*Vic Helper$/s);
  await page.getByRole("radiogroup", { name: "Message type" }).getByText("Internal note").click();
  await page.getByLabel("Your note").pressSequentially("Third this week, @Xen");
  await page.getByRole("option", { name: "Xena Expert" }).waitFor();
  await page.keyboard.press("Enter");
  await user.button("Add note");
  await page
    .getByRole("listitem")
    .filter({ hasText: "Internal note" })
    .getByText("Third this week, @Xena Expert")
    .waitFor();
  expect(await axeViolations(page)).toEqual([]);
  expect(await cluster.list("sydney", "message", `case == "${second}"`)).toEqual([]);

  await colleague.page.reload();
  const bell = colleague.page.getByRole("button", { name: /^Notifications, \d+ unread$/ });
  const others = Number((await bell.getAttribute("aria-label"))?.replace(/\D/g, "")) - 1; // unassigned requests
  await bell.click();
  await colleague.page.getByText("Vic Helper mentioned you").waitFor();
  expect(await axeViolations(colleague.page)).toEqual([]);
  await colleague.page.getByRole("dialog").getByRole("link", { name: "Third this week" }).click();
  await colleague.page.getByRole("heading", { level: 1, name: "A door is warped" }).waitFor();
  const name = others ? `Notifications, ${others} unread` : "Notifications";
  await colleague.page.getByRole("button", { name, exact: true }).waitFor();
});

test("billing: record the payment of an overdue invoice", async ({ cluster, browser }) => {
  const account = await create(cluster, "account", { name: "Emu Electrics", territory: "sydney" });
  const id = await create(cluster, "invoice", {
    account,
    invoice_date: "2020-01-01",
    due_date: "2020-01-31",
    currency: "AUD",
  });
  await create(cluster, "invoice_line", { invoice: id, description: "Cable", quantity: "2", unit_price: "60 AUD" });
  await cluster.run("sydney", "record", "update", "invoice", id, "status=issued");
  const user = await hire(cluster, browser, "Bo Biller", "billing");
  const { page } = user;
  const row = page
    .getByRole("region", { name: "Overdue invoices" })
    .getByRole("listitem")
    .filter({ hasText: "Emu Electrics" });
  await row.getByText("A$120.00").waitFor();
  expect(
    await page.getByRole("navigation", { name: "Main navigation" }).getByRole("link").allInnerTexts(),
  ).not.toContain("Leads");
  expect(await axeViolations(page)).toEqual([]);
  await user.click(row.getByRole("link"));
  await user.button("Record payment…");
  await user.button("Save payment");
  await page.getByRole("button", { name: "Record payment…" }).waitFor({ state: "detached" });
  user.finish("record a payment", 4);
  expect(await cluster.list("sydney", "invoice", `id == "${id}"`)).toMatchObject([{ payment_status: "settled" }]);

  await create(cluster, "invoice", {
    account,
    invoice_date: inDays(0),
    total: "50 AUD",
    status: "void",
  });
  await page.goto(`/app/invoice?filter=${encodeURIComponent('account.name == "Emu Electrics"')}`);
  await page.locator("tfoot").getByText("Excludes void or canceled: 1").waitFor();
  expect(await page.locator("tfoot").textContent()).toContain("A$120.00");
  expect(await page.getByRole("row", { name: "A$50.00" }).textContent()).not.toContain("Paid");
});

test("sales: views, chips, totals, groups, the preview and the board agree with the records", async ({
  cluster,
  browser,
}) => {
  const user = await hire(cluster, browser, "Tia Totals", "sales");
  const account = await create(cluster, "account", { name: "Quoll Quarries", territory: "sydney" });
  for (const [name, stage, amount, days] of [
    ["Gravel", "Prospecting", "100.50", 40],
    ["Sand", "Prospecting", "200", 50],
    ["Slate", "Qualification", "1000", 60],
    ["Marble", "Closed Won", "9000", -90],
  ] as const)
    await create(cluster, "opportunity", {
      name,
      stage,
      account,
      amount: `${amount} AUD`,
      close_date: inDays(days),
      next_step: `Weigh the ${name}`,
      "owner.email": user.email,
    });
  const { page } = user;
  await page.goto("/app/opportunity");
  await user.button("My open deals");
  const footer = page.locator("tfoot");
  await footer.getByText("A$1,300.50").waitFor();

  await page.getByRole("row", { name: "Gravel" }).hover();
  await user.button("Preview Gravel");
  const preview = page.getByRole("complementary", { name: "Preview" });
  await preview.getByText("Weigh the Gravel").waitFor();
  await user.button("Next record");
  await preview.getByRole("heading", { name: "Sand" }).waitFor();
  expect(await axeViolations(page)).toEqual([]);

  // A bare number is in euros, the company's currency, so A$100.50 is below it.
  await page.goto(`/app/opportunity?view=mine&filter=${encodeURIComponent('stage == "Prospecting" && amount > 100')}`);
  await footer.getByText("A$200.00").waitFor();
  await page
    .getByRole("listitem")
    .filter({ hasText: "Amount is greater than 100" })
    .getByRole("button", { name: "Remove condition" })
    .click();
  await footer.getByText("A$300.50").waitFor();

  await page.goto("/app/opportunity?view=mine&group=stage");
  await page.getByRole("row", { name: "Prospecting 2" }).getByText("A$300.50").waitFor();
  await page.getByRole("link", { name: "Slate" }).waitFor();
  expect(await axeViolations(page)).toEqual([]);

  await page.goto("/app/opportunity?view=mine&board=stage");
  const card = page.getByRole("region", { name: "Qualification" }).getByRole("listitem");
  await expect
    .poll(() => card.textContent())
    .toMatch(/Slate.*Quoll Quarries.*Weigh the Slate.*A\$1,000.00.*Close date.*Tia Totals$/);
  await create(cluster, "activity", { kind: "call", at: `${inDays(10)}T09:00:00Z`, "opportunity.name": "Sand" });
  await page.clock.setFixedTime(Date.now() + 20 * 86_400_000);
  await page.reload();
  await card.getByText("No activity for 14 days").waitFor();
  expect(
    await page
      .getByRole("listitem")
      .filter({ hasText: "No activity" })
      .getByRole("link", { name: /^(Gravel|Sand|Slate)$/ })
      .allInnerTexts(),
  ).toEqual(["Gravel", "Slate"]);
});

test("sales: deals without a close date do not hide those that close soon", async ({ cluster, browser }) => {
  const { page, email } = await hire(cluster, browser, "Dana Dealer", "sales");
  const [user] = await cluster.list("sydney", "user", `email == "${email}"`);
  const deal = { owner: String(user?.id), account: await create(cluster, "account", { name: "Numbat Timber" }) };
  for (let i = 0; i < 6; i++) await create(cluster, "opportunity", { ...deal, name: `Undated ${i}` });
  await create(cluster, "opportunity", { ...deal, name: "Closes tomorrow", close_date: inDays(1) });
  await page.reload();
  const rows = page.getByRole("region", { name: "Opportunities closing soon" }).getByRole("listitem");
  await rows.first().getByText("Closes tomorrow").waitFor();
  expect(await rows.count()).toBe(6);
});
