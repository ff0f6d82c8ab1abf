import { expect } from "vitest";
import { axeViolations, test } from "./browser";
import { password } from "./cluster";

test("an edit syncs to the masters and can be undone", { tags: ["smoke"] }, async ({ cluster, open }) => {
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
  const storedLegalName = async () =>
    JSON.parse(await cluster.run("m1", "record", "get", "account", id, "-o", "json")).record.legal_name;
  const expectLegalName = (value: string) => expect.poll(storedLegalName, { timeout: 30_000 }).toBe(value);

  await page.goto(`/app/account/${id}`);
  await page.getByRole("button", { name: "Edit Legal name" }).click();
  await page.keyboard.press("End");
  await page.keyboard.type(" Bakery Ltd");
  await page.reload();
  expect(await page.getByLabel("Legal name").inputValue()).toBe("Harbour Bakery Ltd");
  await page.getByLabel("Legal name").press("Control+Enter");
  await page.getByText("Saved and synced").waitFor();
  await page.locator("dt", { hasText: "Legal name" }).getByRole("img", { name: "Synced" }).waitFor();
  await expectLegalName("Harbour Bakery Ltd");

  await page.getByRole("button", { name: "Undo" }).click();
  await expectLegalName("Harbour");
});

test("an account can be created and edited with only the keyboard", async ({ open }) => {
  const page = await open("sydney");
  await page.goto("/app/account/new");
  await page.getByLabel("Name", { exact: false }).first().waitFor();
  await page.keyboard.type("Quay Street Florists");
  const focusedInputName = () => page.evaluate(() => (document.activeElement as HTMLInputElement | null)?.name);
  for (let i = 0; i < 40 && (await focusedInputName()) !== "email"; i++) await page.keyboard.press("Tab");
  await page.keyboard.type("flowers@");
  await page.keyboard.press("Control+Enter");
  await page.getByText("Enter a valid email address").waitFor();
  expect(await focusedInputName()).toBe("email");
  await page.keyboard.press("End");
  await page.keyboard.type("quay.example");
  await page.keyboard.press("Control+Enter");
  await page.getByRole("heading", { level: 1, name: "Quay Street Florists" }).waitFor();
  await page.getByText("Saved and synced").waitFor();

  const edit = page.getByRole("button", { name: /^Edit Email$/ });
  for (let i = 0; i < 150 && !(await edit.evaluate((b) => b.matches(":focus"))); i++) await page.keyboard.press("Tab");
  await page.keyboard.press("Enter");
  await expect.poll(focusedInputName).toBe("email");
  await page.keyboard.press("Home");
  await page.keyboard.type("fresh.");
  await page.keyboard.press("Control+Enter");
  await page.getByRole("link", { name: "fresh.flowers@quay.example" }).first().waitFor();
});

test("a draft survives an expired session, an unreachable node and deletion of the record", async ({
  cluster,
  open,
}) => {
  const page = await open("sydney");
  const id = crypto.randomUUID();
  const accountFields = [`id=${id}`, "name=Ferry Kiosk", "legal_name=Ferry", "territory=sydney"];
  await cluster.run("sydney", "record", "create", "account", ...accountFields);
  const storedLegalName = async () =>
    JSON.parse(await cluster.run("sydney", "record", "get", "account", id, "-o", "json")).record.legal_name;
  const editLegalName = async (text: string) => {
    await page.getByRole("button", { name: "Edit Legal name" }).click();
    await page.getByLabel("Legal name").fill(text);
  };
  const save = () => page.getByLabel("Legal name").press("Control+Enter");
  await page.goto(`/app/account/${id}`);

  await editLegalName("Ferry One");
  // The session ends as the save is sent. Any earlier, and a poll could open the dialog, which would take the key press.
  let ended = false;
  await page.route(/\/api\/v1\//, async (route) => {
    if (!ended && route.request().method() !== "GET") {
      ended = true;
      await page.context().clearCookies();
    }
    await route.continue();
  });
  await save();
  await page.getByLabel(/^password/i).fill(password);
  // The tab holds this lock for as long as it requests the change stream.
  const isListening = () =>
    page.evaluate(async () => (await navigator.locks.query()).held?.some((lock) => lock.name === "tradepost.changes"));
  await expect.poll(isListening).toBe(false);
  await page.keyboard.press("Enter");
  await expect.poll(storedLegalName).toBe("Ferry One");
  await expect.poll(isListening).toBe(true);

  await editLegalName("Ferry Two");
  await page.context().setOffline(true);
  await save();
  await page.getByText("Your draft has been kept").waitFor();
  await page.context().setOffline(false);
  await save();
  await expect.poll(storedLegalName).toBe("Ferry Two");

  await editLegalName("Ferry Three");
  await cluster.run("sydney", "record", "delete", "account", id);
  await page.getByText("recover your unsaved changes to Legal name").waitFor();
  await page.getByRole("button", { name: "Undo" }).click();
  await save();
  await expect.poll(storedLegalName).toBe("Ferry Three");
});

test("concurrent edits to a text field are shown together and can be combined", async ({ cluster, open }) => {
  const page = await open("sydney");
  const id = crypto.randomUUID();
  const accountFields = [`id=${id}`, "name=Pier Cafe", "legal_name=Pier Cafe of Manly", "territory=sydney"];
  await cluster.run("sydney", "record", "create", "account", ...accountFields);
  await page.goto(`/app/account/${id}`);
  await page.getByRole("button", { name: "Edit Legal name" }).click();
  await page.getByLabel("Legal name").fill("The Pier Cafe of Manly");
  await cluster.run("sydney", "record", "update", "account", id, "legal_name=Pier Cafe of Bondi");
  await page.getByText("changed this while you were editing").waitFor();
  expect(await axeViolations(page)).toEqual([]);
  await page.getByRole("button", { name: "Combine both" }).click();
  await page.getByLabel("Legal name").press("Control+Enter");
  await page.getByText("The Pier Cafe of Bondi").waitFor();
});
