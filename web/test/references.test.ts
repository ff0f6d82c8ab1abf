import { expect } from "vitest";
import { test } from "./browser";

test("references are picked, follow a rename, and are listed before a delete", async ({ cluster, open }) => {
  const book = await cluster.create("m1", "price_book", { name: "Dealers" });
  const id = await cluster.create("m1", "account", { name: "Osprey Nets", price_book: "Dealers" });
  const page = await open("m1");
  await page.goto(`/app/account/${id}`);
  await page.getByRole("main").getByText("Head office", { exact: true }).first().waitFor();
  await page.getByRole("button", { name: "Edit Territory" }).click();
  await page.getByRole("combobox", { name: "Territory" }).fill("Syd");
  await page.getByRole("option", { name: /Sydney/ }).click();
  await page.getByRole("button", { name: "Save", exact: true }).click();
  await cluster.send("m1", "PATCH", `price_book/${book}`, { name: "Resellers" });
  await expect
    .poll(() => cluster.list("m1", "account", `id == "${id}"`))
    .toMatchObject([{ territory: "sydney", price_book: "Resellers" }]);

  await page.goto(`/app/contact/${await cluster.create("m1", "contact", { last_name: "Osprey", account: id })}`);
  await page.getByText("Territory: Sydney").waitFor();

  await page.goto("/app/price_book");
  await page.getByRole("checkbox", { name: "Resellers" }).check();
  await page.getByRole("button", { name: "Delete…" }).click();
  await page.getByRole("dialog").getByText("Accounts (Price book): 1").waitFor();
});
