import { expect } from "vitest";
import { axeViolations, test } from "./browser";

test("an erasure applies only the selected uncertain matches, and lists the others", async ({ cluster, open }) => {
  const email = "ilse@quenby.example";
  const note = (name: string, description: string) => cluster.create("m1", "account", { name, description });
  await cluster.create("m1", "contact", { first_name: "Ilse", last_name: "Vexholm", email });
  const hers = await note("Quenby Tiles", `Write to ${email}. Ms Vexholm orders monthly`);
  const other = await note("Orlith Works", "Mr Vexholm is the landlord");
  const page = await open("m1");
  await page.goto("/app/admin/privacy");
  await page.getByLabel("Email, phone, or full name").fill(email);
  await page.keyboard.press("Enter");
  await page.getByRole("checkbox", { name: /Ilse Vexholm/ }).check();
  await page.getByRole("button", { name: "Erase personal data…" }).click();
  await page.getByRole("group", { name: "Mentions removed from other records" }).getByText(email).waitFor();
  await page.getByRole("checkbox", { name: /Quenby Tiles · Only part/ }).check();
  expect(await axeViolations(page)).toEqual([]);
  await page.getByRole("textbox", { name: "Reason" }).fill("Request 4711");
  await page.getByLabel("I understand that this cannot be undone").check();
  await page.getByRole("button", { name: "Erase personal data", exact: true }).click();

  const remaining = page.getByRole("article", { name: /Request 4711/ }).getByRole("group", { name: "Not erased" });
  expect(await remaining.getByRole("link").getAttribute("href")).toContain(other);
  expect(await cluster.list("m1", "account", `id == "${hers}"`)).toMatchObject([
    { description: "Write to (erased). Ms (erased) orders monthly" },
  ]);
});
