import type { Page } from "playwright-core";
import { expect } from "vitest";
import { axeViolations, test } from "./browser";

test("a custom object is usable at a branch immediately, and its rule is enforced there", async ({ cluster, open }) => {
  const master = await open("m1");
  const clickButton = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).last().click();
  const reviewAndSave = async () => {
    await clickButton(master, "Continue");
    await clickButton(master, "Save for all branches");
    await master.getByRole("dialog").last().waitFor({ state: "detached" });
  };

  await master.goto("/app/admin/entities");
  await clickButton(master, "New object");
  await master.getByLabel("Singular label").fill("Fleet");
  await clickButton(master, "Continue");
  await master.getByText("the name is reserved").waitFor();
  await master.getByLabel("Singular label").fill("Machine");
  await reviewAndSave();
  await master.getByRole("heading", { name: "Machines", level: 1 }).waitFor();

  await clickButton(master, "New field");
  await master.getByRole("textbox", { name: "Label", exact: true }).fill("State");
  await master.getByRole("combobox", { name: "Type" }).click();
  await master.getByRole("option", { name: "Dropdown" }).click();
  for (const [i, choice] of ["Running", "Scrapped"].entries()) {
    await clickButton(master, "Add option");
    await master.getByLabel(`Option ${i + 1}`).fill(choice);
  }
  await reviewAndSave();
  await clickButton(master, "New field");
  await master.getByRole("textbox", { name: "Label", exact: true }).fill("Number");
  await master.getByLabel("Auto-number prefix").fill("MAC");
  await reviewAndSave();
  expect(await axeViolations(master)).toEqual([]);

  await master.goto("/app/admin/rules");
  await clickButton(master, "New rule");
  await master.getByRole("textbox", { name: "Name", exact: true }).fill("scrapped with a reason");
  await master.getByRole("combobox", { name: "Object" }).click();
  await master.getByRole("option", { name: "Machine", exact: true }).click();
  await master.getByRole("combobox", { name: "Field" }).click();
  await master.getByRole("option", { name: "State" }).click();
  const condition = master.getByLabel("Condition");
  await condition.fill("state ==");
  await clickButton(master, "Save");
  await master.getByRole("alert").getByText("unexpected").waitFor();
  await condition.fill("");
  await condition.pressSequentially("sta");
  await master.getByRole("option", { name: "state" }).waitFor();
  await condition.press("Enter");
  await condition.pressSequentially(' != "Scrapped"');
  expect(await condition.inputValue()).toBe('state != "Scrapped"');
  await master.getByLabel("Error message").fill("Ask the workshop before a machine is scrapped.");
  await clickButton(master, "Save");
  await master.getByRole("switch", { name: "scrapped with a reason is active" }).waitFor();

  await expect.poll(() => cluster.run("sydney", "record", "list", "rule")).toContain("scrapped with a reason");
  const branch = await open("sydney");
  await branch.goto("/app/machine/new");
  await branch.getByRole("textbox", { name: "Name", exact: true }).fill("Press 7");
  const selectState = async (state: string) => {
    await branch.getByRole("combobox", { name: "State" }).click();
    await branch.getByRole("option", { name: state }).click();
  };
  await selectState("Scrapped");
  await branch.keyboard.press("Control+Enter");
  await branch.getByText("Ask the workshop before a machine is scrapped.").waitFor();
  await selectState("Running");
  await branch.keyboard.press("Control+Enter");
  await branch.getByText("MAC-SYDNEY-000001").first().waitFor();
  await branch.goto("/app/machine?board=state");
  await branch.getByRole("region", { name: "Running" }).getByText("Press 7").waitFor();
});
