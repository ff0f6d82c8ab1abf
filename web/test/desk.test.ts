import { expect } from "vitest";
import { barriers, test } from "./browser";

test("a case goes from new to solved in time", async ({ cluster, open }) => {
  const make = (at: string, entity: string, fields: Record<string, string>) =>
    cluster.run(at, "record", "create", entity, ...Object.entries(fields).map(([f, v]) => `${f}=${v}`));
  const [account, id] = [crypto.randomUUID(), crypto.randomUUID()];
  await make("m1", "service_level", { code: "harbour", respond_minutes: "45", resolve_minutes: "600" });
  await make("m1", "article", { title: "Salt in the lock", status: "published", body: "Rinse it with fresh water." });
  await expect
    .poll(() => cluster.run("sydney", "record", "list", "article", "--filter", 'title == "Salt in the lock"'), {
      timeout: 30_000,
    })
    .toContain("Salt");
  await make("sydney", "account", {
    id: account,
    name: "Harbour Lockers",
    territory: "sydney",
    service_level: "harbour",
  });
  await make("sydney", "case", { id, subject: "The lock is stuck", account });

  const page = await open("sydney");
  await page.goto(`/app/desk?case=${id}`);
  const hand = page.getByRole("region", { name: "The case at hand" });
  const clock = hand.getByRole("timer");
  const before = await clock.textContent();
  expect(before).toMatch(/^4[0-5]:\d\d/);
  await expect.poll(() => clock.textContent(), { timeout: 30_000 }).not.toBe(before);
  await hand.getByRole("button", { name: "Take it" }).click();
  await hand.getByText("Assigned").waitFor();
  await hand.getByLabel("Put in an article").fill("salt");
  await hand.getByRole("button", { name: "Salt in the lock" }).click();
  await expect
    .poll(() => hand.getByLabel("Your answer").inputValue(), { timeout: 30_000 })
    .toBe("Rinse it with fresh water.");
  expect(await barriers(page)).toEqual([]);
  await hand.getByRole("button", { name: "Answer and solve" }).click();
  await hand.getByRole("button", { name: "Open it again" }).waitFor();

  const solved = async () => JSON.parse(await cluster.run("m1", "record", "get", "case", id, "-o", "json")).record;
  await expect.poll(async () => (await solved()).status, { timeout: 30_000 }).toBe("closed");
  expect(await solved()).toMatchObject({ resolution: "Rinse it with fresh water.", responded_at: expect.any(String) });
});

test("who calls is known by any spelling of the number", async ({ cluster, open }) => {
  const [account, id] = [crypto.randomUUID(), crypto.randomUUID()];
  await cluster.run(
    "sydney",
    "record",
    "create",
    "account",
    `id=${account}`,
    "name=Mole Street Glass",
    "territory=sydney",
  );
  await cluster.run(
    "sydney",
    "record",
    "create",
    "contact",
    `id=${id}`,
    "last_name=Barros",
    `account=${account}`,
    "phone=+61 2 7010 4455",
  );
  const page = await open("sydney");
  await page.goto("/app/call?number=(02)%2070104455");
  await page.getByRole("heading", { level: 1, name: "Barros" }).waitFor();
  await page.getByRole("region", { name: "Customer" }).getByText("Mole Street Glass").waitFor();
  await page.getByLabel("What was said?").fill("Wants a new pane by Friday");
  await page.getByRole("button", { name: "Save the call" }).click();
  await page.getByText("Saved: a call of 1 minute").waitFor();
  expect(await barriers(page)).toEqual([]);
  const calls = await cluster.run(
    "sydney",
    "record",
    "list",
    "activity",
    "--filter",
    `contact == "${id}"`,
    "-o",
    "json",
  );
  expect(JSON.parse(calls).records?.[0] ?? JSON.parse(calls).items?.[0]).toMatchObject({
    kind: "call",
    duration_minutes: 1,
  });
  await page.goto("/app/call?number=%2B61270104456");
  await page.getByRole("heading", { level: 1, name: "Unknown caller" }).waitFor();
});
