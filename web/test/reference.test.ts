import { expect } from "vitest";
import { axeViolations, newPageAt, test } from "./browser";

test("a user browses and searches the API reference, which loads nothing from other hosts", async ({ open }) => {
  const page = await open("sydney");
  const origins = new Set<string>();
  page.on("request", (request) => origins.add(new URL(request.url()).origin));
  await page.goto("/api/reference");
  await page.getByRole("link", { name: "account", exact: true }).click();
  await page.getByText("Create one Account").click();
  await page.getByRole("cell", { name: "name required", exact: true }).waitFor();
  expect(await axeViolations(page)).toEqual([]);
  await page.getByRole("link", { name: "account.written" }).first().click();
  await page.getByRole("cell", { name: "saved required" }).waitFor();

  await page.getByRole("searchbox").fill("lead convert post");
  await page.getByText("/api/v1/lead/{id}/convert").waitFor();
  expect([...origins]).toEqual([new URL(page.url()).origin]);
});

test("the API reference shows only the entities and fields that an API key can read", async ({ browser, cluster }) => {
  await cluster.run("m1", "role", "set", "directory", "account", "--read", "all", "--only", "name,website");
  const key = await cluster.run("m1", "user", "service-account", "add", "directory", "--role", "directory");
  const page = await newPageAt(browser, cluster.at("m1"));
  await page.goto("/api/reference#tag=entity+account");
  await page.getByLabel("API key").fill("wrong");
  await page.keyboard.press("Enter");
  await page.getByText("The reference could not be loaded").waitFor();

  await page.getByLabel("API key").fill(key.trim());
  await page.keyboard.press("Enter");
  await page.getByRole("cell", { name: "website", exact: true }).waitFor();
  expect(await page.locator("main").textContent()).not.toContain("annual_revenue");
  expect(await page.locator("nav a").allTextContents()).not.toContain("invoice");
});
