import type { Page } from "playwright-core";
import { expect } from "vitest";
import { axeViolations, holdRequests } from "./browser";
import { test } from "./sharedSession";

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const waitForHeading = (page: Page, name: string) => page.getByRole("heading", { level: 1, name }).waitFor();
const territory = "sydney";

test("a line shows the server's price for its quantity, unless a price is typed", async ({ page, create }) => {
  const product = await create("product", { code: "MALLET", name: "Mallets", unit_price: "9.40 EUR" });
  await create("price", { product, price: "8.15 EUR", min_quantity: "10" });
  const account = {
    id: await create("account", { name: "Mallet Mart", territory, currency: "EUR" }),
    title: "Mallet Mart",
  };
  await page.goto(`/app/quote/new?account=${encodeURIComponent(JSON.stringify(account))}`);
  const price = (n: number) => page.getByLabel(`price, line ${n}`);
  for (const n of [1, 2]) {
    await button(page, "Add line").click();
    if (n === 1) await price(n).fill("3.35");
    await page.getByLabel(`Product, line ${n}`).first().fill("Mallets");
    await page.keyboard.press("Enter");
    await page.getByLabel(`Quantity, line ${n}`).and(page.locator(":focus")).waitFor();
  }
  const prices = () => Promise.all([1, 2].map((n) => price(n).inputValue()));
  await expect.poll(prices).toEqual(["3.35", expect.stringMatching(/^9\.40?$/)]);
  await page.getByLabel("Quantity, line 2").fill("20");
  await expect.poll(prices).toEqual(["3.35", "8.15"]);
  await button(page, "Save").click();
  await button(page, "Edit lines").waitFor();
  await page.getByLabel("Totals").getByText("166.35").first().waitFor();
});

test("a change made before the change stream opens is shown", async ({ cluster, page, create }) => {
  const id = await create("account", { name: "Early Bird", territory });
  const release = await holdRequests(page, /\/changes$/);
  await page.goto(`/app/account/${id}`);
  await waitForHeading(page, "Early Bird");
  await cluster.run("sydney", "record", "update", "account", id, "name=Late Owl");
  await expect
    .poll(async () => (await (await page.request.get(`/api/v1/account/${id}`)).json()).etag)
    .not.toMatch(/-.*-/);
  release();
  await waitForHeading(page, "Late Owl");
});

test("text typed during a save is kept, and a failed undo shows an error", async ({ page, create }) => {
  const id = await create("account", { name: "Slow Saves", legal_name: "Slow", territory });
  await page.goto(`/app/account/${id}`);
  await page.getByRole("button", { name: "Edit Legal name" }).click();
  const legalName = page.getByRole("textbox", { name: "Legal name" });
  await legalName.fill("Slow Saves");
  const release = await holdRequests(page, new RegExp(`${id}$`));
  await legalName.press("Enter");
  await page.keyboard.type(" Ltd");
  release();
  await button(page, "Undo").waitFor();
  expect(await legalName.inputValue()).toBe("Slow Saves Ltd");
  await legalName.press("Enter");
  await legalName.waitFor({ state: "detached" });

  await page.route(/\/undo$/, (route) => route.abort());
  await button(page, "Undo").click();
  await page.getByRole("alert").getByText("(unreachable)").waitFor();
});

test("a double click sends one reply, and text typed during the save is kept", async ({ page, create }) => {
  const account = await create("account", { name: "Double Take", territory });
  await page.goto(`/app/desk?case=${await create("case", { subject: "An echo", account })}`);
  await page.getByLabel("Your reply").fill("Said once");
  let requestCount = 0;
  page.on("request", (r) => r.url().endsWith("/mutations") && requestCount++);
  const release = await holdRequests(page, /\/mutations$/);
  await button(page, "Reply").dblclick();
  await page.getByLabel("Your reply").fill("Said onceAnd more");
  release();
  await page.getByRole("list", { name: "Conversation" }).getByText("Said once").first().waitFor();
  await expect.poll(() => page.getByLabel("Your reply").inputValue()).toBe("And more");
  expect(requestCount).toBe(1);
});

test("a call is logged once when the shortcut is pressed repeatedly", async ({ page }) => {
  await page.goto("/app/call?number=5550177");
  const notes = page.getByLabel("Notes", { exact: true });
  await page.getByRole("heading", { level: 1, name: "Unknown caller" }).waitFor();
  let requestCount = 0;
  page.on("request", (r) => r.url().endsWith("/mutations") && requestCount++);
  const release = await holdRequests(page, /\/mutations$/);
  await notes.press("Control+Enter");
  await notes.fill("Asks for a catalog");
  await notes.press("Control+Enter");
  await notes.press("Control+Enter");
  release();
  await page.getByText("Call logged").waitFor();
  expect(requestCount).toBe(1);
});

test("the help desk keeps the current case open when a more urgent one arrives", async ({ page, create, cluster }) => {
  const account = await create("account", { name: "Patient Pottery", territory });
  const queue = crypto.randomUUID();
  await cluster.run("m1", "record", "create", "queue", `id=${queue}`, "name=Kilns");
  await cluster.waitForSync();
  await create("case", { subject: "A cracked jug", account, queue, status: "pending" });
  await page.goto(`/app/desk?queue=${queue}`);
  await page.getByLabel("Your reply").fill("Glue it");
  await create("case", { subject: "A kiln on fire", account, queue, priority: "urgent" });
  await page.getByRole("button", { name: "A kiln on fire" }).waitFor();
  expect(await page.getByRole("button", { name: "A cracked jug" }).getAttribute("aria-current")).toBe("true");
});

test("a failure to delete a report shows an error", async ({ page }) => {
  await page.goto("/app/reports/new?entity=queue&group=name&chart=table");
  await button(page, "Save…").click();
  await page.getByRole("textbox", { name: "Name", exact: true }).fill("Here to stay");
  await button(page, "Save").click();
  await waitForHeading(page, "Here to stay");
  await page.route(/\/saved_report\//, (route) => route.fulfill({ status: 403, json: { code: "forbidden" } }));
  await page.getByRole("main").getByRole("button", { name: "More", exact: true }).click();
  await page.getByRole("menuitem", { name: "Delete report" }).click();
  await page.getByText("Changes not saved").waitFor();
});

test("Enter in the command palette opens the result for the latest query", async ({ page, create }) => {
  await create("account", { name: "Quokka Tours", territory });
  await create("account", { name: "Wombat Works", territory });
  await page.goto("/app/call");
  await page.getByRole("button", { name: "Search" }).click();
  const query = page.getByRole("dialog").getByRole("textbox");
  await query.fill("Quokka");
  await page.getByText("Quokka Tours").waitFor();
  const release = await holdRequests(page, /\/search\?/);
  await query.fill("Wombat");
  await query.press("Enter");
  release();
  await waitForHeading(page, "Wombat Works");
});

test("stale rows cannot be selected, and the recycle bin restores a record", async ({ cluster, page, create }) => {
  await create("lead", { last_name: "Antechinus", company: "Antechinus", territory });
  const deletedId = await create("lead", { last_name: "Bilby", company: "Bilby", territory });
  await cluster.run("sydney", "record", "delete", "lead", deletedId);
  await page.goto("/app/lead?q=Antechinus");
  const rowCheckbox = (name: string) => page.getByRole("checkbox", { name });
  await rowCheckbox("Antechinus").waitFor();
  const release = await holdRequests(page, /\/v1\/lead\?/);
  await page.getByLabel("Search this list").fill("Bilby");
  await expect.poll(() => rowCheckbox("Antechinus").isDisabled()).toBe(true);
  release();

  await page.getByRole("main").getByRole("button", { name: "More", exact: true }).click();
  await page.getByRole("menuitem", { name: "Recycle bin" }).click();
  const restore = page.getByRole("button", { name: /^Restore .*Bilby/ });
  await restore.waitFor();
  expect(await axeViolations(page)).toEqual([]);
  await restore.click();
  await restore.waitFor({ state: "detached" });
  await page.keyboard.press("Escape");
  await rowCheckbox("Bilby").check();
});

test("a dashboard updates when its records change", async ({ page, create }) => {
  const filter = 'company == "Dingo"';
  const definition = { name: "Dingoes", entity: "lead", group: "last_name", measure: "count", filter, chart: "table" };
  const report = await create("saved_report", { ...definition, shared: "true" });
  const dashboard = await create("dashboard", { name: "Zoo", shared: "true" });
  await create("dashboard_card", { dashboard, report, position: "1", width: "2" });
  await page.goto(`/app/dashboards/${dashboard}`);
  await page.getByRole("heading", { name: "Dingoes" }).waitFor();
  for (const last_name of ["Warrigal", "Mirigung"]) {
    await create("lead", { last_name, company: "Dingo", territory });
    await page.getByText(last_name).waitFor();
  }
});

test("while the node is unreachable, help opens and a page that fails to load shows an error", async ({ page }) => {
  await page.goto("/app/contact/new");
  const name = page.locator("input[name=last_name]");
  await name.fill("Unsaved");
  const helpChunkPattern = /\/assets\/Help-/.source;
  await expect
    .poll(() =>
      page.evaluate(
        (pattern) => performance.getEntriesByType("resource").some((r) => r.name.match(pattern)),
        helpChunkPattern,
      ),
    )
    .toBe(true);
  await page.route(/\/api\/|\/assets\/(Help|CalendarPage)-/, (route) => route.abort());
  await button(page, "Help for this page").click();
  await page.getByLabel("Search help").press("Escape");
  await page.getByRole("link", { name: "Calendar" }).click();
  await page.getByText("This part of the app could not be loaded").waitFor();
  await page.goBack();
  expect(await name.inputValue()).toBe("Unsaved");

  await page.unrouteAll();
  await page.goForward();
  const [calendar, reload] = [page.getByLabel("Calendar owner").first(), button(page, "Reload page")];
  await calendar.or(reload).waitFor();
  if (await reload.isVisible()) await reload.click(); // some browsers never retry a failed module import
  await calendar.waitFor();
});
