import { expect } from "vitest";
import { barriers, test } from "./browser";

// Other tests run meanwhile: only those of this file cut a branch off, and it is this one.
const away = "lagos";

test("a value that lost a conflict comes back in one click", { tags: ["smoke"] }, async ({ cluster, open }) => {
  const [here, there] = ["sydney", away];
  const id = crypto.randomUUID();
  const phone = async (at: string) => {
    const account = await cluster.run(at, "record", "get", "account", id, "-o", "json").catch(() => "{}");
    return JSON.parse(account).record?.phone;
  };
  const shows = (at: string, value: string) => expect.poll(() => phone(at), { timeout: 30_000 }).toBe(value);
  const change = (at: string, value: string) => cluster.run(at, "record", "update", "account", id, `phone=${value}`);

  const made = { id, name: "Harbour Lights", phone: "5550 0100", territory: "key-accounts" };
  await cluster.run("m1", "record", "create", "account", ...Object.entries(made).map(([f, v]) => `${f}=${v}`));
  await Promise.all([shows(here, "5550 0100"), shows(there, "5550 0100")]);

  await cluster.run("m1", "wan", "cut", there);
  try {
    await change(here, "5550 0200");
    await change(there, "5550 0300");
  } finally {
    await cluster.run("m1", "wan", "heal", there);
  }

  const page = await open(here);
  await page.goto("/app/attention");
  const item = page.getByRole("article").filter({ hasText: "5550 0300" });
  await item.getByText("5550 0200", { exact: true }).waitFor();
  await item.getByText("5550 0300", { exact: true }).waitFor();
  expect(await barriers(page)).toEqual([]);
  const lost = (await phone(here)) === "5550 0300" ? "5550 0200" : "5550 0300";
  await item.getByRole("button", { name: "Use the other value" }).click();
  await item.waitFor({ state: "detached" });
  await Promise.all([shows(here, lost), shows(there, lost)]);
});

test("a branch that is cut off is shown as that, with the edits that wait there", async ({ cluster, open }) => {
  const page = await open(away);
  await page.goto("/app/fleet");
  const here = page.getByRole("row", { name: /this node/ });
  await here.getByText("works").waitFor();
  await cluster.run("m1", "wan", "cut", away);
  try {
    await cluster.run(away, "record", "create", "account", "name=Made alone");
    await here.getByText("cut off from head office").waitFor({ timeout: 30_000 });
    await page.getByRole("status").getByText("1 edit waits").waitFor();
    await page.getByRole("button", { name: /cut off, 1 edit waits, data: .*, oldest edit: / }).waitFor();
    await page
      .getByRole("row", { name: /Amsterdam/ })
      .getByText("before the line was cut")
      .waitFor();
  } finally {
    await cluster.run("m1", "wan", "heal", away);
  }
  await here.getByText("works").waitFor({ timeout: 60_000 });
  await page.getByRole("status").getByText("Every node that was heard of works.").waitFor({ timeout: 30_000 });
  expect(await barriers(page)).toEqual([]);
});

test("a file that is attached while the line is cut is at the masters after", async ({ cluster, open }) => {
  const page = await open(away);
  const id = crypto.randomUUID();
  const account = [`id=${id}`, "name=Signal Box", "territory=lagos"];
  await cluster.run(away, "record", "create", "account", ...account, "--wait", "decided");
  const files = async (at: string) => JSON.parse(await cluster.run(at, "file", "list", "account", id, "-o", "json"));
  await page.goto(`/app/account/${id}`);
  const content = "tide table ".repeat(20_000);
  await cluster.run("m1", "wan", "cut", away);
  try {
    const file = {
      name: "tides <img src=x onerror=alert(1)>.txt",
      mimeType: "text/plain",
      buffer: Buffer.from(content),
    };
    await page.locator("input[type=file]").setInputFiles(file);
    await page.getByRole("link", { name: "tides <img" }).waitFor();
    expect(JSON.stringify(await files("m1"))).not.toContain("tides");
  } finally {
    await cluster.run("m1", "wan", "heal", away);
  }
  await expect.poll(async () => JSON.stringify(await files("m1")), { timeout: 30_000 }).toContain("tides");
  const [, file = ""] = /"id": *"([^"]+)"/.exec(JSON.stringify(await files("m1"))) ?? [];
  expect(await cluster.run("m1", "file", "get", file)).toBe(content);

  await page.getByRole("button", { name: "Delete tides" }).click();
  await page.getByRole("link", { name: "tides <img" }).waitFor({ state: "detached" });
  await page.getByRole("button", { name: "Undo" }).click();
  await page.getByRole("link", { name: "tides <img" }).waitFor();
});
