import { expect } from "vitest";
import { axeViolations, test } from "./browser";

test("an agent adds an address, and chooses between two contacts who share it", async ({ cluster, open }) => {
  const create = async (entity: string, ...fields: string[]) => {
    const id = crypto.randomUUID();
    await cluster.run("sydney", "record", "create", entity, `id=${id}`, ...fields);
    return id;
  };
  const stored = async (entity: string, id: string) =>
    JSON.parse(await cluster.run("sydney", "record", "get", entity, id, "-o", "json")).record;
  const shared = "desk@quay.example";
  const account = await create("account", "name=Quay Ropes");
  const contact = await create("contact", "last_name=Okoro", `account=${account}`, "other_emails=okoro@home.example");
  await create("contact", "last_name=Petrakis", `account=${account}`, `email=${shared}`);
  const id = await create("case", "subject=The rope frays", `account=${account}`);
  const at = `at=${new Date().toISOString()}`;
  const email = await create("activity", "kind=email", "direction=in", `sender=${shared}`, `case=${id}`, at);

  const page = await open("sydney");
  await page.goto(`/app/contact/${contact}`);
  await page.getByRole("button", { name: /^Edit Other emails/ }).click();
  await page.keyboard.type(shared);
  await page.keyboard.press("Enter");
  await page.getByRole("button", { name: "Save", exact: true }).click();
  await expect
    .poll(async () => (await stored("contact", contact)).other_emails)
    .toEqual([shared, "okoro@home.example"]);

  await page.goto(`/app/desk?case=${id}`);
  await page.getByRole("button", { name: "Select Petrakis" }).waitFor();
  expect(await axeViolations(page)).toEqual([]);
  await page.getByRole("button", { name: "Select Okoro" }).click();
  await page.getByText("Who is this customer?").waitFor({ state: "detached" });
  expect(await stored("activity", email)).toMatchObject({ contact, account });
});
