import { readFile } from "node:fs/promises";
import type { Page } from "playwright-core";
import { expect } from "vitest";
import { barriers, hold, signIn } from "./browser";
import { test } from "./clerk";
import { password } from "./cluster";

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const heading = (page: Page, name: string) => page.getByRole("heading", { level: 1, name }).waitFor();
const territory = "sydney";

// found are the values that a field has in the records of a filter.
async function found(page: Page, entity: string, filter: string, field: string): Promise<unknown[]> {
  const answer = await page.request.get(`/api/v1/${entity}`, { params: { filter, sort: field } });
  return (await answer.json()).items.map((item: Record<string, unknown>) => item[field]);
}

test("a form in a second tab makes a second record", async ({ page }) => {
  const name = (tab: Page) => tab.locator("input[name=last_name]");
  await page.goto("/app/lead/new");
  await name(page).fill("Twintab First");
  const second = await page.context().newPage();
  await second.goto("/app/lead/new");
  await expect.poll(() => name(second).inputValue()).toBe("Twintab First");
  await name(page).press("Control+Enter");
  await heading(page, "Twintab First");
  await expect.poll(() => name(second).inputValue()).toBe("");
  await name(second).fill("Twintab Second");
  await name(second).press("Control+Enter");
  await heading(second, "Twintab Second");
  await second.close();
  const both = await found(page, "lead", 'last_name.startsWith("Twintab")', "last_name");
  expect(both).toEqual(["Twintab First", "Twintab Second"]);
});

test("a draft ends with its save, also when the page is left meanwhile", async ({ page }) => {
  await page.goto("/app/lead/new");
  await page.locator("input[name=last_name]").fill("Hasty");
  const release = await hold(page, /\/v1\/lead$/);
  await button(page, "Save").click();
  await page.getByRole("link", { name: "Today", exact: true }).click();
  await heading(page, "Today");
  release();
  await heading(page, "Hasty");
  await page.goto("/app/lead/new");
  expect(await page.locator("input[name=last_name]").inputValue()).toBe("");
});

test("who signs in next at a browser is not shown the drafts of who was there", async ({ browser, cluster }) => {
  await cluster.employ("nils@example.com", "Nils Next");
  const page = await signIn(browser, cluster.at("sydney"), "ana@example.com");
  const name = page.locator("input[name=last_name]");
  const typedBy = async (email: string) => {
    await page.context().clearCookies();
    await page.goto("/signin?next=/app/lead/new");
    await page.locator("[name=email]").fill(email);
    await page.locator("[name=password]").fill(password);
    await page.keyboard.press("Enter");
    return name.inputValue();
  };
  await page.goto("/app/lead/new");
  await name.fill("Confidential");
  expect(await typedBy("nils@example.com")).toBe("");
  expect(await typedBy("ana@example.com")).toBe("Confidential");
  await page.context().close();
});

test("who cannot be signed out is told so, and keeps what was typed", async ({ page }) => {
  await page.goto("/app/contact/new");
  await page.locator("input[name=last_name]").fill("Stayer");
  await page.route(/\/v1\/session$/, (route) =>
    route.request().method() === "GET" ? route.continue() : route.abort(),
  );
  await page.getByRole("button", { name: "account and settings" }).click();
  await button(page, "Sign out").click();
  await page.getByText("You are still signed in").waitFor();
  await page.reload();
  expect(await page.locator("input[name=last_name]").inputValue()).toBe("Stayer");
});

test("an amount without a currency meets that of somebody else", async ({ cluster, page, make }) => {
  const id = await make("lead", { last_name: "Penniless", territory });
  await page.goto(`/app/lead/${id}`);
  await button(page, "Edit").click();
  await page.locator("input[name=annual_revenue]").fill("12");
  await cluster.run("sydney", "record", "update", "lead", id, "annual_revenue=30 EUR");
  await page
    .getByRole("alert")
    .filter({ hasText: "has changed this meanwhile" })
    .getByText("Which currency?")
    .waitFor();
});

test("a choice that is cleared is shown as empty", async ({ page, make }) => {
  await page.goto(`/app/lead/${await make("lead", { last_name: "Undecided", rating: "hot", territory })}`);
  await page.getByRole("button", { name: "Edit Rating" }).click();
  await page.getByRole("option", { name: "Hot" }).click(); // the chosen one again
  await button(page, "Save").waitFor();
  expect(await page.locator("input[name=rating]").inputValue()).toBe("");
});

test("a note whose answer was lost is saved again, and is there once", async ({ page, make }) => {
  const id = await make("lead", { last_name: "Echo", territory });
  await page.goto(`/app/lead/${id}`);
  const note = page.getByLabel("What was said?");
  await note.fill("Wants a call");
  await page.route(/\/v1\/activity$/, (route) => route.fetch().then(() => route.abort()), { times: 1 });
  await note.press("Control+Enter");
  await page.getByText("What you have typed is kept").waitFor();
  await note.press("Control+Enter");
  await expect.poll(() => note.inputValue()).toBe("");
  expect(await found(page, "activity", `lead == "${id}"`, "subject")).toEqual(["Wants a call"]);
});

test("a cell keeps what is typed, and does not overwrite a change unseen", async ({ cluster, page, make }) => {
  const id = await make("lead", { last_name: "Cellist", company: "Strings", territory });
  await page.goto("/app/lead?q=Cellist&fields=last_name,company");
  const company = page.getByRole("textbox", { name: "Company" });
  const edit = () => page.getByRole("cell", { name: "Strings" }).last().press("Enter");
  await edit();
  await company.fill("Not this");
  await company.press("Escape");
  await edit();
  expect(await company.inputValue()).toBe("Strings");
  await company.fill("Fine Strings");
  await page.reload();
  await edit();
  expect(await company.inputValue()).toBe("Fine Strings");
  await cluster.run("sydney", "record", "update", "lead", id, "company=Strings Ltd");
  await button(page, "Put both together").click();
  await company.press("Enter");
  await expect.poll(() => found(page, "lead", `id == "${id}"`, "company")).toEqual(["Fine Strings Ltd"]);
});

test("a change of many that breaks off can be undone", async ({ page, make }) => {
  await make("lead", { last_name: "Halfway", territory });
  await page.goto("/app/lead?q=Halfway");
  await page.getByRole("checkbox", { name: "Halfway" }).check();
  await button(page, "Delete…").click();
  await page.route(/\/v1\/jobs\//, (route) => route.abort(), { times: 1 });
  await button(page, "Delete 1 record").click();
  await page.getByRole("dialog").getByText("(unreachable)").waitFor();
  await button(page, "Undo").click();
  await page.getByText("All is as it was before.").waitFor();
  expect(await found(page, "lead", 'last_name == "Halfway"', "last_name")).toEqual(["Halfway"]);
});

test("a file has the records that are chosen, and no others", async ({ page, make }) => {
  for (const last_name of ["Picky Wanted", "Picky Other"]) await make("lead", { last_name, territory });
  await page.goto("/app/lead?q=Picky&fields=last_name");
  await page.getByRole("checkbox", { name: "Picky Wanted" }).check();
  await button(page, "Export").click();
  const [file] = await Promise.all([page.waitForEvent("download"), page.getByText("Text (CSV)").click()]);
  expect((await readFile(await file.path(), "utf8")).match(/Picky \w+/g)).toEqual(["Picky Wanted"]);
});

test("a view keeps the words that were looked for, and its sums", async ({ page }) => {
  await page.goto("/app/lead?q=Kookaburra&sums=do_not_call");
  await button(page, "Views").click();
  await page.getByRole("menuitem", { name: "Save this view…" }).click();
  await page.getByRole("dialog").getByRole("textbox").fill("Birds");
  await button(page, "Save").click();
  await button(page, "Birds").waitFor();
  await page.goto("/app/lead");
  await button(page, "Views").click();
  await page.getByRole("menuitem", { name: "Birds" }).click();
  await page.waitForURL(/view=/);
  expect(page.url()).toMatch(/filter=.*Kookaburra.*sums=do_not_call/);
});

test("a card that is moved into a long column stays in sight, with the focus", async ({ page, make }) => {
  const lead = (last_name: string, rating: string) => ({ last_name, rating, company: "Lanes", territory });
  const ops = Array.from({ length: 20 }, (_, i) => ({ op: "create", entity: "lead", fields: lead(`A${i}`, "hot") }));
  const id = await make("lead", lead("Zebra", "cold"));
  await page.goto("/app/lead?q=Lanes&board=rating&sort=last_name");
  const headers = { "Content-Type": "application/json" };
  const asked = { method: "POST", headers, body: JSON.stringify({ ops }) };
  await page.evaluate((asked) => fetch("/api/v1/mutations", asked).then((answer) => answer.text()), asked);
  const column = (name: string) => page.getByRole("region", { name, exact: true });
  await column("Hot").getByRole("heading", { name: "Hot 20" }).waitFor();
  await page.getByRole("button", { name: /^Move Zebra/ }).press("Enter");
  await page.getByRole("menuitem", { name: "Hot" }).press("Enter");
  await column("Hot").getByRole("heading", { name: "Hot 21" }).waitFor();
  await column("Hot")
    .getByRole("button", { name: /^Move Zebra/ })
    .and(page.locator(":focus"))
    .waitFor();
  await column("Hot").getByRole("listitem").filter({ hasText: "Zebra" }).dragTo(column("Warm"));
  await expect.poll(() => found(page, "lead", `id == "${id}"`, "rating")).toEqual(["warm"]);
});

test("a record that leaves the branch leaves the screen", async ({ cluster, page, make }) => {
  const id = await make("lead", { last_name: "Emigrant", territory });
  await page.goto(`/app/lead/${id}`);
  await heading(page, "Emigrant");
  await page.route(new RegExp(`/v1/lead/${id}\\?`), (route) =>
    route.fulfill({ status: 404, json: { code: "not_found", detail: "this node holds no such record" } }),
  );
  await cluster.run("sydney", "record", "update", "lead", id, "title=Gone");
  await page.getByText("(not_found)").waitFor();
  expect(await page.getByRole("heading", { name: "Emigrant" }).count()).toBe(0);
});

test("an edit in the attention list names what it links to, and has the fields of its lines", async ({
  page,
  make,
}) => {
  const account = await make("account", { name: "Linked Ladders", territory });
  const ops = [
    { op: "create", entity: "order", record: crypto.randomUUID(), fields: { account } },
    { op: "create", entity: "order_line", record: crypto.randomUUID(), fields: { quantity: "17" } },
  ];
  const refused = {
    id: "1",
    kind: "rejected",
    created_at: "2026-01-01T00:00:00Z",
    message: "No.",
    entity: "order",
    ops,
  };
  await page.route(/\/v1\/attention\?/, (route) => route.fulfill({ json: { items: [refused] } }));
  await page.goto("/app/attention");
  await page.getByText("Account: Linked Ladders").waitFor();
  await page.getByText("Quantity: 17").waitFor();
});

test("the attention list warns of a case before it is late, and a late task is done there", async ({ page, make }) => {
  const task = await make("activity", {
    kind: "task",
    subject: "Water the fern",
    due_date: "2020-02-02",
    at: "2020-02-01T00:00:00Z",
  });
  const soon = (title: string, minutes: number) => {
    const by = new Date(Date.now() + minutes * 60_000).toISOString();
    return { what: "answer", by, late: false, entity: "case", id: crypto.randomUUID(), title };
  };
  const late = { what: "task", by: "2020-02-02", late: true, entity: "activity", id: task, title: "Water the fern" };
  const items = [late, soon("Pressing", 30), soon("Tomorrow", 1440)];
  await page.route(/\/v1\/agenda$/, (route) => route.fulfill({ json: { items } }));
  await page.goto("/app/attention");
  const warned = page.getByRole("region", { name: "Late within an hour" }).getByRole("article");
  await warned.first().waitFor();
  expect(await warned.allInnerTexts()).toEqual([expect.stringMatching(/Pressing.*an answer was promised/s)]);
  expect(await barriers(page)).toEqual([]);
  await page.getByRole("article", { name: "Water the fern" }).getByRole("button", { name: "Done" }).click();
  await expect.poll(() => found(page, "activity", `id == "${task}"`, "done")).toEqual([true]);
});

test("a search that fails does not say that there is nothing", async ({ page }) => {
  await page.goto("/app/call");
  await page.route(/\/search\?/, (route) => route.abort());
  await page.getByRole("button", { name: "Find anything" }).click();
  await page.getByRole("dialog").getByRole("textbox").fill("Platypus");
  await page.getByRole("dialog").getByText("(unreachable)").waitFor();
  expect(await page.getByText("Nothing is called that here.").count()).toBe(0);
});

test("an answer to a case whose own answer was lost is given once", async ({ page, make }) => {
  const id = await make("case", {
    subject: "Hello?",
    account: await make("account", { name: "Faint Line", territory }),
  });
  await page.goto(`/app/desk?case=${id}`);
  await page.getByLabel("Your answer").fill("We hear you");
  await page.route(/\/mutations$/, (route) => route.fetch().then(() => route.abort()), { times: 1 });
  await button(page, "Answer").click();
  await page.getByRole("alert").getByText("does not answer").first().waitFor();
  await button(page, "Answer").click();
  await expect.poll(() => page.getByLabel("Your answer").inputValue()).toBe("");
  expect(await found(page, "activity", `case == "${id}" && kind == "email"`, "subject")).toEqual(["Re: Hello?"]);
});
