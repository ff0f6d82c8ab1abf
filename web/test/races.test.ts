import type { Page } from "playwright-core";
import { expect } from "vitest";
import { barriers, hold } from "./browser";
import { test } from "./clerk";

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const heading = (page: Page, name: string) => page.getByRole("heading", { level: 1, name }).waitFor();
const territory = "sydney";

test("a price that is typed stays when the product's comes late", async ({ page }) => {
  await page.goto("/app/quote/new");
  const release = await hold(page, /\/product\/.*unit_price/);
  for (const n of [1, 2]) {
    await button(page, "Add a line").click();
    await page.getByLabel(`Product, line ${n}`).fill("Staplers");
    await page.keyboard.press("Enter");
    await page.getByLabel(`Quantity, line ${n}`).and(page.locator(":focus")).waitFor();
  }
  const price = (n: number) => page.getByLabel(`price, line ${n}`);
  await price(1).fill("3.35");
  await price(2).focus();
  release();
  await expect.poll(() => price(2).inputValue()).not.toBe("");
  await page.keyboard.type("7");
  expect([await price(1).inputValue(), await price(2).inputValue()]).toEqual(["3.35", "7"]);
});

test("a change before the stream is open is shown", async ({ cluster, page, make }) => {
  const id = await make("account", { name: "Early Bird", territory });
  const release = await hold(page, /\/changes$/);
  await page.goto(`/app/account/${id}`);
  await heading(page, "Early Bird");
  await cluster.run("sydney", "record", "update", "account", id, "name=Late Owl");
  await expect
    .poll(async () => (await (await page.request.get(`/api/v1/account/${id}`)).json()).token)
    .not.toMatch(/-.*-/);
  release();
  await heading(page, "Late Owl");
});

test("what is typed during a save stays, and an undo that is refused says so", async ({ page, make }) => {
  const id = await make("account", { name: "Slow Saves", legal_name: "Slow", territory });
  await page.goto(`/app/account/${id}`);
  await page.getByRole("button", { name: "Edit Legal name" }).click();
  const legal = page.getByRole("textbox", { name: "Legal name" });
  await legal.fill("Slow Saves");
  const release = await hold(page, new RegExp(`${id}$`));
  await legal.press("Enter");
  await page.keyboard.type(" Ltd");
  release();
  await button(page, "Undo").waitFor();
  expect(await legal.inputValue()).toBe("Slow Saves Ltd");
  await legal.press("Enter");
  await legal.waitFor({ state: "detached" });

  await page.route(/\/undo$/, (route) => route.abort());
  await button(page, "Undo").click();
  await page.getByRole("alert").getByText("(unreachable)").waitFor();
});

test("a double click answers a case once, and what is typed meanwhile stays", async ({ page, make }) => {
  const account = await make("account", { name: "Twice Told", territory });
  await page.goto(`/app/desk?case=${await make("case", { subject: "An echo", account })}`);
  await page.getByLabel("Your answer").fill("Said once");
  let sent = 0;
  page.on("request", (r) => r.url().endsWith("/mutations") && sent++);
  const release = await hold(page, /\/mutations$/);
  await button(page, "Answer").dblclick();
  await page.getByLabel("Your answer").fill("Said onceAnd more");
  release();
  await page.getByRole("list", { name: "What was said" }).getByText("Said once").first().waitFor();
  await expect.poll(() => page.getByLabel("Your answer").inputValue()).toBe("And more");
  expect(sent).toBe(1);
});

test("a call is saved once, however often the keys are pressed", async ({ page }) => {
  await page.goto("/app/call?number=5550177");
  const said = page.getByLabel("What was said?");
  await page.getByRole("heading", { level: 1, name: "Unknown caller" }).waitFor();
  let sent = 0;
  page.on("request", (r) => r.url().endsWith("/mutations") && sent++);
  const release = await hold(page, /\/mutations$/);
  await said.press("Control+Enter");
  await said.fill("Asks for a catalogue");
  await said.press("Control+Enter");
  await said.press("Control+Enter");
  release();
  await page.getByText("Saved: a call of").waitFor();
  expect(sent).toBe(1);
});

test("the desk keeps the case that it has opened with", async ({ page, make }) => {
  const account = await make("account", { name: "Patient Pottery", territory });
  const queue = await make("queue", { name: "Kilns" });
  await make("case", { subject: "A cracked jug", account, queue, status: "pending" });
  await page.goto(`/app/desk?queue=${queue}`);
  await page.getByLabel("Your answer").fill("Glue it");
  await make("case", { subject: "A kiln on fire", account, queue, priority: "urgent" });
  await page.getByRole("button", { name: "A kiln on fire" }).waitFor();
  expect(await page.getByRole("button", { name: "A cracked jug" }).getAttribute("aria-current")).toBe("true");
});

test("a report that cannot be deleted says so", async ({ page }) => {
  await page.goto("/app/reports/new?entity=queue&group=name&shown=table");
  await button(page, "Save…").click();
  await page.getByRole("textbox", { name: "Name", exact: true }).fill("Here to stay");
  await button(page, "Save").click();
  await heading(page, "Here to stay");
  await page.route(/\/saved_report\//, (route) => route.fulfill({ status: 403, json: { code: "forbidden" } }));
  await button(page, "More").click();
  await page.getByRole("menuitem", { name: "Delete the report" }).click();
  await page.getByText("Nothing was saved").waitFor();
});

test("Enter in the palette opens what was typed last", async ({ page, make }) => {
  await make("account", { name: "Quokka Tours", territory });
  await make("account", { name: "Wombat Works", territory });
  await page.goto("/app/call");
  await page.getByRole("button", { name: "Find anything" }).click();
  const words = page.getByRole("dialog").getByRole("textbox");
  await words.fill("Quokka");
  await page.getByText("Quokka Tours").waitFor();
  const release = await hold(page, /\/search\?/);
  await words.fill("Wombat");
  await words.press("Enter");
  release();
  await heading(page, "Wombat Works");
});

test("rows of the filter before cannot be chosen, and the recycle bin restores", async ({ cluster, page, make }) => {
  await make("lead", { last_name: "Numbat", company: "Numbat", territory });
  const gone = await make("lead", { last_name: "Bilby", company: "Bilby", territory });
  await cluster.run("sydney", "record", "delete", "lead", gone);
  await page.goto("/app/lead?q=Numbat");
  const row = (name: string) => page.getByRole("checkbox", { name });
  await row("Numbat").waitFor();
  const release = await hold(page, /\/v1\/lead\?/);
  await page.getByLabel("Find in this list").fill("Bilby");
  await expect.poll(() => row("Numbat").isDisabled()).toBe(true);
  release();

  await button(page, "Recycle bin").click();
  const restore = page.getByRole("button", { name: /^Restore .*Bilby/ });
  await restore.waitFor();
  expect(await barriers(page)).toEqual([]);
  await restore.click();
  await restore.waitFor({ state: "detached" });
  await page.keyboard.press("Escape");
  await row("Bilby").check();
});

test("a dashboard follows its records", async ({ page, make }) => {
  const filter = 'company == "Dingo"';
  const asked = { name: "Dingoes", entity: "lead", group: "last_name", measure: "count", filter, shown: "table" };
  const report = await make("saved_report", { ...asked, shared: "true" });
  const dashboard = await make("dashboard", { name: "Zoo", shared: "true" });
  await make("dashboard_card", { dashboard, report, place: "1", width: "2" });
  await page.goto(`/app/dashboards/${dashboard}`);
  await page.getByRole("heading", { name: "Dingoes" }).waitFor();
  for (const last_name of ["Warrigal", "Mirigung"]) {
    await make("lead", { last_name, company: "Dingo", territory });
    await page.getByText(last_name).waitFor();
  }
});

test("while the node is away the help opens, and a page that cannot be loaded says so", async ({ page }) => {
  await page.goto("/app/contact/new");
  const name = page.locator("input[name=last_name]");
  await name.fill("Patience");
  const help = /\/assets\/Help-/.source;
  await expect
    .poll(() => page.evaluate((h) => performance.getEntriesByType("resource").some((r) => r.name.match(h)), help))
    .toBe(true);
  await page.route(/\/api\/|\/assets\/(Help|AgendaPage)-/, (route) => route.abort());
  await button(page, "Help for this page").click();
  await page.getByLabel("Find in the help").press("Escape");
  await page.getByRole("link", { name: "Calendar" }).click();
  await page.getByText("This part of the app could not be loaded").waitFor();
  await page.goBack();
  expect(await name.inputValue()).toBe("Patience");

  await page.unrouteAll();
  await page.goForward();
  const [calendar, reload] = [page.getByLabel("Whose calendar").first(), button(page, "Load the page again")];
  await calendar.or(reload).waitFor();
  if (await reload.isVisible()) await reload.click(); // some browsers never ask twice for a module
  await calendar.waitFor();
});
