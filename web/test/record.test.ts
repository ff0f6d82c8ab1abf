import { expect } from "vitest";
import { barriers, test } from "./browser";
import { password } from "./cluster";

test("an edit is saved everywhere, and taken back", { tags: ["smoke"] }, async ({ cluster, open }) => {
  const page = await open("sydney");
  const id = crypto.randomUUID();
  await cluster.run(
    "sydney",
    "record",
    "create",
    "account",
    `id=${id}`,
    "name=Harbour Bakery",
    "legal_name=Harbour",
    "territory=sydney",
  );
  const legal = async () =>
    JSON.parse(await cluster.run("m1", "record", "get", "account", id, "-o", "json")).record.legal_name;
  const becomes = (value: string) => expect.poll(legal, { timeout: 30_000 }).toBe(value);

  await page.goto(`/app/account/${id}`);
  await page.getByRole("button", { name: "Edit Legal name" }).click();
  await page.keyboard.press("End");
  await page.keyboard.type(" Bakery Ltd");
  await page.reload();
  expect(await page.getByLabel("Legal name").inputValue()).toBe("Harbour Bakery Ltd");
  await page.getByLabel("Legal name").press("Control+Enter");
  await page.getByText("Saved everywhere").waitFor();
  await page.locator("dt", { hasText: "Legal name" }).getByRole("img", { name: "Saved everywhere" }).waitFor();
  await becomes("Harbour Bakery Ltd");

  await page.getByRole("button", { name: "Undo" }).click();
  await becomes("Harbour");
});

test("a customer is made and changed by keyboard alone", async ({ open }) => {
  const page = await open("sydney");
  await page.goto("/app/account/new");
  await page.getByLabel("Name", { exact: false }).first().waitFor();
  await page.keyboard.type("Quay Street Florists");
  const focused = () => page.evaluate(() => (document.activeElement as HTMLInputElement | null)?.name);
  for (let i = 0; i < 40 && (await focused()) !== "email"; i++) await page.keyboard.press("Tab");
  await page.keyboard.type("flowers@");
  await page.keyboard.press("Control+Enter");
  await page.getByText("This is not an e-mail address").waitFor();
  expect(await focused()).toBe("email");
  await page.keyboard.press("End");
  await page.keyboard.type("quay.example");
  await page.keyboard.press("Control+Enter");
  await page.getByRole("heading", { level: 1, name: "Quay Street Florists" }).waitFor();
  await page.getByText("Saved everywhere").waitFor();

  const edit = page.getByRole("button", { name: /^Edit E-?mail$/i });
  for (let i = 0; i < 150 && !(await edit.evaluate((b) => b.matches(":focus"))); i++) await page.keyboard.press("Tab");
  await page.keyboard.press("Enter");
  await expect.poll(focused).toBe("email");
  await page.keyboard.press("Home");
  await page.keyboard.type("fresh.");
  await page.keyboard.press("Control+Enter");
  await page.getByRole("link", { name: "fresh.flowers@quay.example" }).first().waitFor();
});

test("what is typed outlives the session, a node that is away, and the record", async ({ cluster, open }) => {
  const page = await open("sydney");
  const id = crypto.randomUUID();
  const account = [`id=${id}`, "name=Ferry Kiosk", "legal_name=Ferry", "territory=sydney"];
  await cluster.run("sydney", "record", "create", "account", ...account);
  const legal = async () =>
    JSON.parse(await cluster.run("sydney", "record", "get", "account", id, "-o", "json")).record.legal_name;
  const type = async (text: string) => {
    await page.getByRole("button", { name: "Edit Legal name" }).click();
    await page.getByLabel("Legal name").fill(text);
  };
  const save = () => page.getByLabel("Legal name").press("Control+Enter");
  await page.goto(`/app/account/${id}`);

  await type("Ferry One");
  await page.context().clearCookies();
  await save();
  await page.getByLabel(/^password/i).fill(password);
  await page.keyboard.press("Enter");
  await expect.poll(legal).toBe("Ferry One");

  await type("Ferry Two");
  await page.context().setOffline(true);
  await save();
  await page.getByText("What you have typed is kept").waitFor();
  await page.context().setOffline(false);
  await save();
  await expect.poll(legal).toBe("Ferry Two");

  await type("Ferry Three");
  await cluster.run("sydney", "record", "delete", "account", id);
  await page.getByText("there again then: Legal name").waitFor();
  await page.getByRole("button", { name: "Undo" }).click();
  await save();
  await expect.poll(legal).toBe("Ferry Three");
});

test("two who change one text see both, and put them together", async ({ cluster, open }) => {
  const page = await open("sydney");
  const id = crypto.randomUUID();
  const account = [`id=${id}`, "name=Pier Cafe", "legal_name=Pier Cafe of Manly", "territory=sydney"];
  await cluster.run("sydney", "record", "create", "account", ...account);
  await page.goto(`/app/account/${id}`);
  await page.getByRole("button", { name: "Edit Legal name" }).click();
  await page.getByLabel("Legal name").fill("The Pier Cafe of Manly");
  await cluster.run("sydney", "record", "update", "account", id, "legal_name=Pier Cafe of Bondi");
  await page.getByText("has changed this meanwhile").waitFor();
  expect(await barriers(page)).toEqual([]);
  await page.getByRole("button", { name: "Put both together" }).click();
  await page.getByLabel("Legal name").press("Control+Enter");
  await page.getByText("The Pier Cafe of Bondi").waitFor();
});
