import { readFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { expect } from "vitest";
import { axeViolations, test } from "./browser";
import type { Cluster } from "./cluster";

async function createAccount(cluster: Cluster, name: string): Promise<string> {
  const id = crypto.randomUUID();
  await cluster.run("sydney", "record", "create", "account", `id=${id}`, `name=${name}`, "territory=sydney");
  return id;
}

test("live updates work with seven tabs open, even after the first is closed", async ({ cluster, open }) => {
  const id = await createAccount(cluster, "Tabs One");
  const firstTab = await open("sydney");
  await firstTab.getByRole("heading", { level: 1 }).waitFor();
  let lastTab = firstTab;
  for (let n = 0; n < 6; n++) {
    lastTab = await firstTab.context().newPage();
    await lastTab.goto(`/app/account/${id}`);
    await lastTab.getByRole("heading", { level: 1, name: "Tabs One" }).waitFor();
  }
  await cluster.run("sydney", "record", "update", "account", id, "name=Tabs Two");
  await lastTab.getByRole("heading", { level: 1, name: "Tabs Two" }).waitFor();
  await firstTab.close();
  await cluster.run("sydney", "record", "update", "account", id, "name=Tabs Three");
  await lastTab.getByRole("heading", { level: 1, name: "Tabs Three" }).waitFor();
});

test("the home page counts an opportunity without an amount", async ({ cluster, open }) => {
  const fields = [`account=${await createAccount(cluster, "Undecided")}`, "name=No amount yet"];
  await cluster.run("sydney", "record", "create", "opportunity", ...fields, "owner.email=ana@example.com");
  const page = await open("sydney");
  await page.getByRole("radiogroup", { name: "Filter by owner" }).getByText("Mine").click();
  const stages = page.locator("section", { hasText: "My pipeline" }).getByRole("listitem");
  await stages
    .filter({ hasText: /^[\p{L} ]+ \d+$/u })
    .first()
    .waitFor();
});

test("markup is shown as text, the back button keeps a draft, and a 10 MB paste is rejected", async ({
  cluster,
  open,
}) => {
  const page = await open("sydney");
  const id = await createAccount(cluster, "Naughty");
  const hostileText = `Naughty <img src=x onerror=alert(1)> {0} '"; مرحبا 👩‍👩‍👧`;
  const name = page.locator("input[name=name]");
  await page.goto(`/app/account/${id}`);
  await page.getByRole("button", { name: "Edit", exact: true }).click();
  await name.fill(hostileText);
  await page.getByRole("link", { name: "Home", exact: true }).click();
  await page.getByRole("heading", { level: 1, name: "Home" }).waitFor();
  await page.goBack();
  expect(await name.inputValue()).toBe(hostileText);

  await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
  await page.evaluate(() => navigator.clipboard.writeText("ten bytes ".repeat(1_000_000)));
  await name.press("Control+v");
  await page.getByText("too long to paste").waitFor();
  expect(await name.inputValue()).toBe(hostileText);

  await name.press("Control+Enter");
  await page.getByRole("heading", { level: 1, name: hostileText }).waitFor();
  expect(await page.locator("main img").count()).toBe(0);
});

test("a French user sees errors, with their codes, and the sign-in pages in French", async ({ open }) => {
  const page = await open("sydney", { language: "fr" });
  await page.goto(`/app/account/${crypto.randomUUID()}`);
  await page.getByText(/« Compte » est introuvable.*\(not_found\)/).waitFor();
  await page.context().setExtraHTTPHeaders({ "Accept-Language": "en" }); // the app's language takes precedence
  await page.goto("/signin/account");
  await page.getByText("Session actuelle, ouverte le").waitFor();
  await page.getByRole("button", { name: "Se déconnecter" }).first().click();
  await page.getByRole("heading", { name: "Se connecter" }).waitFor();
});

test("an idle page does not keep the session alive", async ({ open }) => {
  const page = await open("sydney");
  await page.getByRole("heading", { level: 1 }).waitFor();
  await page.clock.setSystemTime(Date.now() + 120_000);
  const headers = { "Tradepost-Unattended": "1" };
  const lastSeenAfterPoll = async () => {
    await page.waitForResponse((r) => r.url().endsWith("/status") && "tradepost-unattended" in r.request().headers());
    return (await (await page.request.get("/api/v1/session", { headers })).json()).last_seen_at;
  };
  const lastSeenAt = await lastSeenAfterPoll();
  expect(lastSeenAt).toBeDefined();
  expect(await lastSeenAfterPoll()).toBe(lastSeenAt);
});

test("help search matches the text of the guides", async ({ open }) => {
  const page = await open("sydney");
  await page.getByRole("button", { name: "Help for this page" }).click();
  await page.getByLabel("Search help").fill("rule offline");
  await page.getByText("Branches enforce rules even while offline.").waitFor();
  expect(await page.getByText("Edit pipeline stages").count()).toBe(0);
  expect(await axeViolations(page)).toEqual([]);
});

test("the sync status page previews a placement plan", async ({ cluster, open }) => {
  const spec = fileURLToPath(new URL("../../fleet/planner/testdata/fleet.yaml", import.meta.url));
  const planPath = `${cluster.at("m1").token}.plan`; // next to the token file, so it is removed with the cluster's directory
  await cluster.run("m1", "plan", spec, "--save", planPath);
  const page = await open("m1");
  await page.goto("/app/fleet");
  const input = page.getByRole("region", { name: "Placement plan" }).locator("input[type=file]");
  const upload = (name: string, text: string) =>
    input.setInputFiles({ name, mimeType: "application/json", buffer: Buffer.from(text) });
  await upload("other.json", `{"sites": 3}`);
  await page.getByText("other.json is not a valid placement plan.").waitFor();
  await upload("plan.json", await readFile(planPath, "utf8"));
  await page.getByRole("row", { name: /^Amsterdam master, application, platform/ }).waitFor();
  await page.getByRole("row", { name: "Amsterdam No All data and the CA key" }).waitFor();
  const markerCount = (name: string) => page.getByRole("img", { name }).locator("rect").count();
  expect(await markerCount("Before the plan")).toBe(3);
  expect(await markerCount("After the plan")).toBeGreaterThan(3);
  expect(await axeViolations(page)).toEqual([]);
  if (process.env.SCREENSHOTS) await page.screenshot({ path: `${process.env.SCREENSHOTS}/plan.png`, fullPage: true });
});
