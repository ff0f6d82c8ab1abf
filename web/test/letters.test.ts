import type { Page } from "playwright-core";
import { expect } from "vitest";
import { axeViolations } from "./browser";
import { downloadedText } from "./pdf";
import { test } from "./sharedSession";

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const address = { street: "5 rue Neuve", city: "Lyon", postal_code: "69001", country: "FR" };

test("a template is written, translated and merged into letters", async ({ cluster, page, create }) => {
  const account = await create("account", { name: "Postal Partners", territory: "sydney" });
  const zoe = await create("contact", {
    account,
    first_name: "Zoé",
    last_name: "Lettrier",
    locale: "fr",
  });
  await cluster.send("sydney", "PATCH", `contact/${zoe}`, { mailing_address: address });
  await create("contact", { account, last_name: "Unlisted" });

  await page.goto("/app/message_template/new");
  await page.getByRole("textbox", { name: "Name" }).fill("Open day");
  await page.getByLabel("Subject").fill("{{ nope }}");
  await page.getByRole("textbox", { name: "Body" }).fill("Welcome, ");
  await page.getByRole("button", { name: /field/i }).click();
  await page.getByRole("menuitem", { name: "Recipient: First name" }).click();
  await button(page, "Save").click();
  await page.getByRole("alert").getByText("{{ nope }}").waitFor();
  await page.getByLabel("Subject").fill("Open day");
  await button(page, "Save").click();
  await button(page, "Add translation").click();
  await page.waitForURL(/from=/);
  await button(page, "Delete").waitFor({ state: "detached" });
  await page.getByRole("textbox", { name: "Language" }).fill("fr");
  await button(page, "Save").click();
  await button(page, "Delete").waitFor();
  await page.getByLabel("Subject").fill("Portes ouvertes");
  await button(page, "Save").click();
  await page.getByRole("main").getByText("Saved", { exact: true }).waitFor();
  const preview = page.getByRole("region", { name: "Preview" });
  await preview.getByLabel("Contact").fill("Lettrier");
  await page.getByRole("option", { name: /Zoé Lettrier/ }).click();
  await preview.getByText("Welcome, Zoé").waitFor();
  expect(await axeViolations(page)).toEqual([]);

  await page.goto(`/app/contact?filter=${encodeURIComponent(`account == "${account}"`)}`);
  await button(page, "Export").click();
  await page.getByRole("menuitem", { name: "Letters (PDF)…" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Template").selectOption("Open day");
  expect(await downloadedText(page, button(page, "Preview"))).toContain(
    "Zoé Lettrier\n5 rue Neuve\n69001 Lyon\nFrance",
  );
  await dialog.getByText("Unlisted: No complete postal address").waitFor();
  expect(await axeViolations(page)).toEqual([]);
  expect(await downloadedText(page, button(page, "Create letters"))).toContain("Portes ouvertes");
  await dialog.getByText("1 letter added to the timeline").waitFor();

  await page.goto(`/app/contact/${zoe}`);
  await page.getByRole("link", { name: "Portes ouvertes", exact: true }).click();
  await page.getByText("Portes ouvertes.pdf").waitFor();
});

test("a quote is downloaded and faxed", async ({ cluster, page, create }) => {
  const account = await create("account", {
    name: "Facsimile SA",
    territory: "sydney",
    fax: "+33 1 23 45 67 89",
  });
  const quote = await create("quote", { account, quote_date: "2026-03-05", currency: "EUR" });
  await create("quote_line", { quote, description: "Toner", quantity: "3", unit_price: "10 EUR", tax_rate: "20" });
  await page.goto(`/app/quote/${quote}`);
  await button(page, "More actions").click();
  const text = await downloadedText(page, page.getByRole("menuitem", { name: "Download PDF" }));
  expect(text).toMatch(/Quote \S*QUO/);
  expect(text).toContain("€36.00");

  await button(page, "More actions").click();
  await page.getByRole("menuitem", { name: "Send fax…" }).click();
  await expect.poll(() => page.getByLabel("Fax number").inputValue(), { timeout: 30_000 }).toContain("+33");
  expect(await axeViolations(page)).toEqual([]);
  await button(page, "Send fax").click();
  await page.getByText(/Fax to .* queued/).waitFor();
  await page.goto(`/app/account/${account}`);
  await page
    .getByText(/^Quote \S*QUO/)
    .first()
    .waitFor();
  const listFaxes = () =>
    cluster.run("sydney", "record", "list", "activity", "--filter", `quote == "${quote}"`, "--fields", "delivery");
  await expect.poll(listFaxes, { timeout: 30_000 }).toMatch(/sent/i);
});
