import { expect } from "vitest";
import { axeViolations, signIn, test } from "./browser";

test("a salesperson claims a lead, wins a deal from its quote, and leaves", async ({ cluster, browser, open }) => {
  const create = async (entity: string, ...fields: string[]) => {
    const id = crypto.randomUUID();
    await cluster.run("sydney", "record", "create", entity, `id=${id}`, ...fields);
    return id;
  };
  const get = async (entity: string, id: string, node = "sydney") =>
    JSON.parse(await cluster.run(node, "record", "get", entity, id, "-o", "json")).record;
  const email = "lena.tarn@example.com";
  await cluster.addUser("nils.orne@example.com", "Nils Orne", "--role", "sales", "--site", "sydney");
  await cluster.addUser(email, "Lena Tarn", "--role", "sales", "--site", "sydney");
  const lead = await create("lead", "last_name=Kittow", "company=Kittow Farm");
  const page = await signIn(browser, cluster.at("sydney"), email);
  const claim = page.getByRole("listitem").filter({ hasText: "Kittow" }).getByRole("button", { name: "Claim" });
  await claim.waitFor();
  expect(await axeViolations(page)).toEqual([]);
  await claim.click();
  await claim.waitFor({ state: "detached" });
  const { owner } = await get("lead", lead);

  const account = `account=${await create("account", "name=Tarn Roofing")}`;
  const deal = await create("opportunity", "name=New roof", account, `owner=${owner}`);
  const quote = await create("quote", account, `opportunity=${deal}`, "quote_date=2026-01-05", "currency=EUR");
  await create("quote_line", `quote=${quote}`, "quantity=2", "unit_price=60 EUR");
  await cluster.run("sydney", "record", "update", "quote", quote, "status=closed_accepted");
  await page.goto(`/app/quote/${quote}`);
  const offer = page.getByText(/Move New roof to Closed Won with an amount of .*120/);
  await offer.waitFor();
  await page.getByRole("button", { name: "Mark as won" }).click();
  await offer.waitFor({ state: "detached" });
  await expect.poll(async () => (await get("opportunity", deal, "m1")).result, { timeout: 30_000 }).toBe("won");

  const admin = await open("m1");
  await admin.goto(`/app/admin/users/${owner}`);
  await admin.getByText("Leads: 1").waitFor();
  await admin.getByLabel("Reassign to").first().fill("Nils");
  await admin.getByRole("option", { name: /Nils Orne/ }).click();
  await admin.getByRole("button", { name: "Deactivate and reassign" }).click();
  await admin.getByText("Leads: 1").waitFor({ state: "detached" });
  expect((await get("lead", lead, "m1")).owner).toBe((await get("user", owner, "m1")).successor);
  expect((await get("opportunity", deal, "m1")).owner).toBe(owner);
});
