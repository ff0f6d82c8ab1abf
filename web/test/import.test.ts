import { expect } from "vitest";
import { axeViolations, test } from "./browser";

const file = `Customer number;Company name;Rating;Employees;City
HL-1;Harbour Lamps;hot;12;Sydney
HL-2;Quay Lamps;lukewarm;many;Perth
HL-3;Reef Lamps;lukewarm;4;Hobart
HL-4;;cold;3;Hobart
`;

test("invalid cells can be fixed before an import, and the import can be undone", async ({ cluster, open }) => {
  const importedAccounts = async (): Promise<string[]> => {
    const list = await cluster.run(
      "sydney",
      "record",
      "list",
      "account",
      "--filter",
      'name.endsWith("Lamps")',
      "-o",
      "json",
    );
    return JSON.parse(list)
      .items.map((a: { name: string; rating: string }) => `${a.name}: ${a.rating}`)
      .sort();
  };
  const page = await open("sydney");
  await page.goto("/app/account");
  await page.getByRole("main").getByRole("button", { name: "More", exact: true }).click();
  await page.getByRole("menuitem", { name: "Import", exact: true }).click();
  await page
    .locator("input[type=file][accept]")
    .setInputFiles({ name: "lamps.csv", mimeType: "text/csv", buffer: Buffer.from(file) });
  const preview = page.getByRole("table", { name: "Preview of the first rows" });
  await preview.getByText("Harbour Lamps").waitFor();
  expect(await axeViolations(page)).toEqual([]);

  await page.getByRole("button", { name: "Validate all rows" }).click();
  await page.getByRole("heading", { name: "Errors", exact: true }).waitFor();
  expect(await axeViolations(page)).toEqual([]);
  await page.getByLabel("Rating").first().fill("warm"); // applies to both rows
  await page.getByLabel("Employees").fill("20");
  await page.getByLabel("Company name").fill("Tern Lamps");
  await page.reload();
  expect(await page.getByLabel("Employees").inputValue()).toBe("20");
  expect(await importedAccounts()).toEqual([]);
  await page.getByRole("button", { name: "Validate again" }).click();
  await page.getByRole("button", { name: "Import 4 records" }).click();
  await page.getByRole("button", { name: "Undo import" }).waitFor();
  expect(await importedAccounts()).toEqual([
    "Harbour Lamps: hot",
    "Quay Lamps: warm",
    "Reef Lamps: warm",
    "Tern Lamps: cold",
  ]);

  await page.getByRole("button", { name: "Undo import" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Undo import" }).click();
  await page.getByText("4 new records were deleted").waitFor();
  expect(await importedAccounts()).toEqual([]);
});

test("a first spreadsheet imports with the default settings", async ({ cluster, open }) => {
  const people = "Company,First Name,Last Name,Email\nFinch Tearoom,Una,,\nFinch Tearoom,,,rex@finch.example\n";
  const page = await open("sydney");
  await page.goto("/app/contact");
  await page.getByRole("main").getByRole("button", { name: "More", exact: true }).click();
  await page.getByRole("menuitem", { name: "Import", exact: true }).click();
  await page
    .locator("input[type=file][accept]")
    .setInputFiles({ name: "people.csv", mimeType: "text/csv", buffer: Buffer.from(people) });
  await page.getByText("Account: Finch Tearoom (owner: ").first().waitFor();
  await page.getByRole("button", { name: "Validate all rows" }).click();
  await page.getByRole("button", { name: "Import 2 records" }).click();
  await page.getByRole("button", { name: "Undo import" }).waitFor();
  expect(await cluster.list("sydney", "contact", 'account.name == "Finch Tearoom"')).toHaveLength(2);
});

test("the import of a single file ends with a reconciliation", async ({ open }) => {
  const page = await open("sydney");
  await page.goto("/app/import?entity=account");
  const buffer = Buffer.from("Name,Annual revenue,Mascot\nWren Kites,10.25 EUR,Wren\nSwift Sails,20 EUR,\n");
  await page.locator("input[type=file][accept]").setInputFiles({ name: "kites.csv", mimeType: "text/csv", buffer });
  await page.getByRole("button", { name: "Validate all rows" }).click();
  await page.getByRole("button", { name: "Import 2 records" }).click();
  await page.getByRole("row", { name: "Annual revenue €30.25 €30.25 Equal" }).waitFor();
  await page.getByRole("region", { name: "Columns not kept" }).getByText("Mascot (1 row)").waitFor();
  expect(await page.getByRole("list", { name: "Rows" }).textContent()).toContain("2Rows read2New records");
});

test("a row's error is in the user's language, and names the value", async ({ open }) => {
  const page = await open("sydney", { language: "fr" });
  await page.goto("/app/import?entity=contact");
  const buffer = Buffer.from("Nom;Propriétaire\nBlanc;Paul Inconnu\n");
  await page.locator("input[type=file][accept]").setInputFiles({ name: "clients.csv", mimeType: "text/csv", buffer });
  await page.getByText('« Utilisateur » visible n’a le nom, l’e-mail ou la clé "Paul Inconnu"').waitFor();
});
