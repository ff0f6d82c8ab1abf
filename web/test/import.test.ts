import { expect } from "vitest";
import { barriers, test } from "./browser";

const file = `Customer number;Company name;Rating;Employees;City
HL-1;Harbour Lamps;hot;12;Sydney
HL-2;Quay Lamps;lukewarm;many;Perth
HL-3;Reef Lamps;lukewarm;4;Hobart
HL-4;;cold;3;Hobart
`;

test("a file with wrong cells is corrected, imported and taken back", async ({ cluster, open }) => {
  const lamps = async (): Promise<string[]> => {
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
  await page.getByRole("link", { name: "Import", exact: true }).click();
  await page
    .locator("input[type=file]")
    .setInputFiles({ name: "lamps.csv", mimeType: "text/csv", buffer: Buffer.from(file) });
  const preview = page.getByRole("table", { name: "The first rows, as they would be" });
  await preview.getByText("Harbour Lamps").waitFor();
  expect(await barriers(page)).toEqual([]);

  await page.getByRole("button", { name: "Check all rows" }).click();
  await page.getByRole("heading", { name: "Cells that are wrong" }).waitFor();
  expect(await barriers(page)).toEqual([]);
  await page.getByLabel("Rating").first().fill("warm"); // in both rows
  await page.getByLabel("Employees").fill("20");
  await page.getByLabel("Company name").fill("Tern Lamps");
  await page.reload();
  expect(await page.getByLabel("Employees").inputValue()).toBe("20");
  expect(await lamps()).toEqual([]);
  await page.getByRole("button", { name: "Check again" }).click();
  await page.getByRole("button", { name: "Import 4 records" }).click();
  await page.getByRole("button", { name: "Undo the import" }).waitFor();
  expect(await lamps()).toEqual(["Harbour Lamps: hot", "Quay Lamps: warm", "Reef Lamps: warm", "Tern Lamps: cold"]);

  await page.getByRole("button", { name: "Undo the import" }).click();
  await page.getByText("4 new records are gone").waitFor();
  expect(await lamps()).toEqual([]);
});
