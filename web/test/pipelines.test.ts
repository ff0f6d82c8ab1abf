import { expect } from "vitest";
import { axeViolations, test } from "./browser";

test("an admin adds a pipeline, renames a stage, and removes one that has a deal", async ({ cluster, open }) => {
  const page = await open("m1");
  const editor = page.getByRole("region", { name: "Fitting" });
  const save = async () => {
    await editor.getByRole("button", { name: "Save" }).click();
    await page.getByText("Saved. Changes sync").waitFor();
  };
  await page.goto("/app/admin/pipelines");
  await page.getByLabel("New pipeline name").fill("Fitting");
  await page.keyboard.press("Enter");
  await editor.getByLabel("Name of stage 1").fill("Site visit");
  await save();

  await page.goto("/app/opportunity/new");
  await page.locator("main input[name=name]").fill("Bakery ovens");
  await page.getByRole("combobox", { name: "Pipeline" }).click();
  await page.getByRole("option", { name: "Fitting" }).click();
  await page.getByRole("combobox", { name: "Stage" }).click();
  await expect
    .poll(() => page.getByRole("option").allTextContents())
    .toEqual(["Site visit", "Closed Won", "Closed Lost"]);
  await page.keyboard.press("Tab");
  await page.getByRole("button", { name: "Save", exact: true }).click();
  await page.getByRole("list", { name: "Stage" }).getByText("Site visit").waitFor();

  await page.goto("/app/admin/pipelines");
  await editor.getByRole("button", { name: "Add stage" }).click();
  await page.keyboard.type("Site visit");
  await editor.getByRole("button", { name: "Remove Site visit" }).first().click();
  await editor.getByText("Opportunities (Stage): 1").waitFor();
  await editor.getByLabel("Move the opportunities in Site visit to").selectOption("Site visit");
  expect(await axeViolations(page)).toEqual([]);
  await save();

  await page.reload();
  await editor.getByLabel("Name of stage 1").fill("Measured");
  await editor.getByRole("button", { name: "Add stage" }).click();
  await page.keyboard.type("Spare");
  await save();

  // An empty stage also gets a successor, for the deals of offline branches.
  await page.reload();
  await editor.getByRole("button", { name: "Remove Spare" }).click();
  await editor.getByText("an offline branch may still use it").waitFor();
  await editor.getByLabel("Move the opportunities in Spare to").selectOption("Measured");
  await save();

  await page.goto("/app/opportunity?board=stage");
  await page.getByRole("combobox", { name: "Pipeline" }).selectOption("Fitting");
  await page.getByRole("region", { name: "Measured" }).getByText("Bakery ovens").waitFor();
  await page.getByRole("region", { name: "Negotiation" }).waitFor({ state: "detached" });
  await page.getByRole("combobox", { name: "Pipeline" }).selectOption("Sales");
  await page.goto(`/app/opportunity?board=stage&filter=${encodeURIComponent('name == "Bakery ovens"')}`);
  await page.getByRole("region", { name: "Measured" }).getByText("Bakery ovens").waitFor();

  await page.goto("/app/admin/pipelines");
  await editor.getByRole("button", { name: "Delete" }).click();
  await page.getByLabel("Move the opportunities in Fitting to").selectOption("Sales");
  await page.getByRole("dialog").getByRole("button", { name: "Delete" }).click();
  await editor.waitFor({ state: "detached" });
  expect(await cluster.list("m1", "opportunity", 'name == "Bakery ovens"')).toMatchObject([
    { pipeline: "Sales", stage: "Prospecting" },
  ]);
});
