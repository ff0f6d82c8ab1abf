import { readFile } from "node:fs/promises";
import { expect } from "vitest";
import { test } from "./browser";

test("a clerk builds a report, finds its records, keeps it, and puts it on a dashboard", async ({ cluster, open }) => {
  const page = await open("sydney");
  await page.goto("/app/reports/new?entity=opportunity&group=stage&measure=count&shown=table");
  const filter = page.getByRole("textbox", { name: "As text" });
  await filter.fill('amount > "a lot"');
  await page.getByText("is not a number").waitFor();
  const sample = 'name != "Ropes for 2027"'; // another test wins that deal meanwhile
  await filter.fill(sample);
  await page.waitForURL(/Ropes/);
  const row = page.getByRole("row", { name: /^Closed Won/ });
  await row.waitFor();
  const told = await cluster.run("sydney", "report", "opportunity", "--group", "stage", "--filter", sample);
  const won = /Closed Won +(\S+)/.exec(told)?.[1];
  await expect.poll(() => row.getByRole("cell").last().textContent()).toBe(won);

  await row.getByRole("link", { name: "Closed Won" }).click();
  await page.getByText(`${won} records`).waitFor();
  await page.goBack();

  await page.getByRole("button", { name: "Save…" }).click();
  await page.getByRole("textbox", { name: "Name", exact: true }).fill("How we stand");
  await page.getByRole("button", { name: "Save", exact: true }).click();
  await page.waitForURL(/\/reports\/[0-9a-f-]{36}$/);
  await page.getByRole("heading", { level: 1, name: "How we stand" }).waitFor();
  expect(await cluster.run("sydney", "report", "list", "-o", "json")).not.toContain("How we stand"); // it is hers

  const exported = async () => {
    const file = page.waitForEvent("download");
    await page.getByRole("button", { name: "Export" }).click();
    await page.getByRole("menuitem", { name: "Text (CSV)" }).click();
    return readFile(await (await file).path(), "utf8");
  };
  const text = await exported();
  expect(text).toContain(`Closed Won,${won}`);
  expect(text).toMatch(/revision \d+/);

  await page.getByRole("link", { name: "Dashboards" }).click();
  await page.getByRole("heading", { level: 2, name: "Won by month" }).waitFor();
  await page.getByRole("button", { name: "Make it your own" }).click();
  await page.getByRole("heading", { level: 1, name: "My Sales" }).waitFor();
  await page.getByRole("combobox", { name: "Add a report" }).fill("How we");
  await page.evaluate(() => scrollTo(0, 0)); // as the router does, some time after the page is there
  await page.getByRole("option", { name: "How we stand" }).click();
  await page.getByRole("heading", { level: 2, name: "How we stand" }).waitFor();
  const names = () => page.getByRole("heading", { level: 2 }).allInnerTexts();
  const before = await names();
  await page.getByRole("button", { name: "“How we stand” further to the back" }).press("Enter");
  await expect.poll(names).toEqual([before[1], "How we stand", ...before.slice(2)]);

  const others = () => cluster.run("sydney", "record", "list", "dashboard", "--filter", "shared == true", "-o", "json");
  await page.getByRole("textbox", { name: "Name" }).fill("Team board");
  await page.getByLabel("Everybody may use it").check();
  await page.getByRole("button", { name: "Save", exact: true }).click();
  await page.getByRole("heading", { level: 1, name: "Team board" }).waitFor();
  expect(await others()).toContain("Team board");

  expect(await exported()).toMatch(new RegExp(`How we stand.*Closed Won,${won}.*Won by month`, "s"));
  await page.getByRole("button", { name: "By mail…" }).click();
  await page.getByRole("button", { name: "Send it from now on" }).click();
  await page.getByText(/^Every Monday at .* to ana@example.com$/).waitFor();
});
