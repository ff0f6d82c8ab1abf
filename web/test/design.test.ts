import type { Page } from "playwright-core";
import { expect } from "vitest";
import { barriers, test } from "./browser";

test("what an administrator makes works at a branch at once, and its rule is kept there", async ({ cluster, open }) => {
  const office = await open("m1");
  const press = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).last().click();
  const settle = async () => {
    await press(office, "Continue");
    await press(office, "Save for all branches");
    await office.getByRole("dialog").last().waitFor({ state: "detached" });
  };

  await office.goto("/app/admin/entities");
  await press(office, "New kind of record");
  await office.getByLabel("What is one of them called?").fill("Fleet");
  await press(office, "Continue");
  await office.getByText("a page of that name").waitFor();
  await office.getByLabel("What is one of them called?").fill("Machine");
  await settle();
  await office.getByRole("heading", { name: "Machines", level: 1 }).waitFor();

  await press(office, "New field");
  await office.getByRole("textbox", { name: "Name", exact: true }).fill("State");
  await office.getByRole("combobox", { name: "Kind" }).click();
  await office.getByRole("option", { name: "One of a list" }).click();
  for (const [i, choice] of ["Running", "Scrapped"].entries()) {
    await press(office, "Add a choice");
    await office.getByLabel(`Choice ${i + 1}`).fill(choice);
  }
  await settle();
  await press(office, "New field");
  await office.getByRole("textbox", { name: "Name", exact: true }).fill("Number");
  await office.getByLabel("Number them by themselves").fill("MAC");
  await settle();
  expect(await barriers(office)).toEqual([]);

  await office.goto("/app/admin/rules");
  await press(office, "New rule");
  await office.getByRole("textbox", { name: "Name", exact: true }).fill("scrapped with a reason");
  await office.getByRole("combobox", { name: "For" }).click();
  await office.getByRole("option", { name: "Machine", exact: true }).click();
  await office.getByRole("combobox", { name: "Field" }).click();
  await office.getByRole("option", { name: "State" }).click();
  const condition = office.getByLabel("Condition");
  await condition.fill("state ==");
  await press(office, "Save");
  await office.getByRole("alert").getByText("out of place").waitFor();
  await condition.fill("");
  await condition.pressSequentially("sta");
  await office.getByRole("option", { name: "state" }).waitFor();
  await condition.press("Enter");
  await condition.pressSequentially(' != "Scrapped"');
  expect(await condition.inputValue()).toBe('state != "Scrapped"');
  await office.getByLabel("What people are told").fill("Ask the workshop before a machine is scrapped.");
  await press(office, "Save");
  await office.getByRole("switch", { name: "scrapped with a reason is in force" }).waitFor();

  await expect.poll(() => cluster.run("sydney", "rule", "list")).toContain("scrapped with a reason");
  const branch = await open("sydney");
  await branch.goto("/app/machine/new");
  await branch.getByRole("textbox", { name: "Name", exact: true }).fill("Press 7");
  const choose = async (state: string) => {
    await branch.getByRole("combobox", { name: "State" }).click();
    await branch.getByRole("option", { name: state }).click();
  };
  await choose("Scrapped");
  await branch.keyboard.press("Control+Enter");
  await branch.getByText("Ask the workshop before a machine is scrapped.").waitFor();
  await choose("Running");
  await branch.keyboard.press("Control+Enter");
  await branch.getByText("MAC-SYDNEY-000001").first().waitFor();
  await branch.goto("/app/machine?board=state");
  await branch.getByRole("region", { name: "Running" }).getByText("Press 7").waitFor();
});
