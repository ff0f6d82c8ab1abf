import { readFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { expect } from "vitest";
import { barriers, test } from "./browser";
import type { Cluster } from "./cluster";

async function account(cluster: Cluster, name: string): Promise<string> {
  const id = crypto.randomUUID();
  await cluster.run("sydney", "record", "create", "account", `id=${id}`, `name=${name}`, "territory=sydney");
  return id;
}

test("seven tabs show a change, also when the first is closed", async ({ cluster, open }) => {
  const id = await account(cluster, "Tabs One");
  const first = await open("sydney");
  await first.getByRole("heading", { level: 1 }).waitFor();
  let last = first;
  for (let n = 0; n < 6; n++) {
    last = await first.context().newPage();
    await last.goto(`/app/account/${id}`);
    await last.getByRole("heading", { level: 1, name: "Tabs One" }).waitFor();
  }
  await cluster.run("sydney", "record", "update", "account", id, "name=Tabs Two");
  await last.getByRole("heading", { level: 1, name: "Tabs Two" }).waitFor();
  await first.close();
  await cluster.run("sydney", "record", "update", "account", id, "name=Tabs Three");
  await last.getByRole("heading", { level: 1, name: "Tabs Three" }).waitFor();
});

test("markup stays text, the back button keeps a draft, and 10 MB are refused", async ({ cluster, open }) => {
  const page = await open("sydney");
  const id = await account(cluster, "Naughty");
  const naughty = `Naughty <img src=x onerror=alert(1)> {0} '"; مرحبا 👩‍👩‍👧`;
  const name = page.locator("input[name=name]");
  await page.goto(`/app/account/${id}`);
  await page.getByRole("button", { name: "Edit", exact: true }).click();
  await name.fill(naughty);
  await page.getByRole("link", { name: "Today", exact: true }).click();
  await page.getByRole("heading", { level: 1, name: "Today" }).waitFor();
  await page.goBack();
  expect(await name.inputValue()).toBe(naughty);

  await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
  await page.evaluate(() => navigator.clipboard.writeText("ten bytes ".repeat(1_000_000)));
  await name.press("Control+v");
  await page.getByText("too long to be pasted").waitFor();
  expect(await name.inputValue()).toBe(naughty);

  await name.press("Control+Enter");
  await page.getByRole("heading", { level: 1, name: naughty }).waitFor();
  expect(await page.locator("main img").count()).toBe(0);
});

test("who reads French is refused in French, with the code, and signs in in French", async ({ open }) => {
  const page = await open("sydney", { language: "fr" });
  await page.goto(`/app/account/${crypto.randomUUID()}`);
  await page.getByText(/n’existe pas, ou plus.*\(not_found\)/).waitFor();
  await page.context().setExtraHTTPHeaders({ "Accept-Language": "en" }); // what the app was read in counts
  await page.goto("/signin/account");
  await page.getByText("Ce navigateur, depuis").waitFor();
  await page.getByRole("button", { name: "Se déconnecter" }).first().click();
  await page.getByRole("heading", { name: "Se connecter" }).waitFor();
});

test("a page that is left alone keeps no session alive", async ({ open }) => {
  const page = await open("sydney");
  await page.getByRole("heading", { level: 1 }).waitFor();
  await page.clock.setSystemTime(Date.now() + 120_000);
  const headers = { "Tradepost-Unattended": "1" };
  const afterBeat = async () => {
    await page.waitForResponse((r) => r.url().endsWith("/status") && "tradepost-unattended" in r.request().headers());
    return (await (await page.request.get("/api/v1/session", { headers })).json()).seen;
  };
  const seen = await afterBeat();
  expect(seen).toBeDefined();
  expect(await afterBeat()).toBe(seen);
});

test("the help is searched by the words in it", async ({ open }) => {
  const page = await open("sydney");
  await page.getByRole("button", { name: "Help for this page" }).click();
  await page.getByLabel("Find in the help").fill("rule cut");
  await page.getByText("Branches keep the rule also while their line is cut.").waitFor();
  expect(await page.getByText("How to change the steps of a sale").count()).toBe(0);
  expect(await barriers(page)).toEqual([]);
});

test("the fleet is shown before and after a plan", async ({ cluster, open }) => {
  const wish = fileURLToPath(new URL("../../crm/fleet/planfile/testdata/fleet.yaml", import.meta.url));
  const saved = `${cluster.at("m1").token}.plan`; // goes with the cluster's directory
  await cluster.run("m1", "placement", "plan", wish, "--save", saved);
  const page = await open("m1");
  await page.goto("/app/fleet");
  const give = (name: string, text: string) =>
    page.locator("input[type=file]").setInputFiles({ name, mimeType: "application/json", buffer: Buffer.from(text) });
  await give("other.json", `{"sites": 3}`);
  await page.getByText("other.json is not a plan.").waitFor();
  await give("plan.json", await readFile(saved, "utf8"));
  await page.getByRole("row", { name: /^Amsterdam master, application, platform/ }).waitFor();
  const marks = (name: string) => page.getByRole("img", { name }).locator("rect").count();
  expect(await marks("Before the plan")).toBe(3);
  expect(await marks("After the plan")).toBeGreaterThan(3);
  expect(await barriers(page)).toEqual([]);
  if (process.env.SCREENSHOTS) await page.screenshot({ path: `${process.env.SCREENSHOTS}/plan.png`, fullPage: true });
});
