import { writeFile } from "node:fs/promises";
import type { Page } from "playwright-core";
import { afterAll, expect } from "vitest";
import { test } from "../test/browser";
import { type Figure, measure, part, processorOf, type Requests, requestsOf, settle, watch } from "./measure";

const times = Number(process.env.TIMES ?? 25); // that each interaction is repeated
const only = new RegExp(process.env.ONLY ?? ""); // names of interactions

interface Interaction {
  name: string;
  from: string; // page on which it begins
  act: (page: Page, n: number) => Promise<unknown>;
  back?: (page: Page) => Promise<unknown>; // to where the next one begins
  page?: boolean; // opens a page, which may take three requests
}

const go = (name: string, from: string, link: string): Interaction => ({
  name,
  from,
  act: (page) => page.getByRole("link", { name: link, exact: true }).first().click(),
  back: (page) => page.goBack(),
  page: true,
});

const letter = (page: Page, n: number) => page.keyboard.press("northwestern"[n % 12] as string);
const rest = async (page: Page, n: number) => {
  if (n % 6 === 5) for (let i = 0; i < 6; i++) await page.keyboard.press("Backspace");
};

let typed = 0;
const typing = (name: string, from: string, begin: (page: Page) => Promise<unknown>): Interaction => ({
  name,
  from,
  act: async (page, n) => {
    if (n === 0) await begin(page);
    typed = n;
    await letter(page, n % 6);
  },
  back: (page) => rest(page, typed),
});

const interactions: Interaction[] = [
  go("home: open", "/app/account", "Today"),
  go("dashboard: open", "/app/", "Dashboards"),
  go("list: open", "/app/", "Accounts"),
  {
    name: "list: a page down",
    from: "/app/activity",
    act: async (page, n) => {
      if (n === 0) await page.locator("tbody a").first().focus();
      await page.keyboard.press("PageDown");
    },
  },
  {
    name: "list: sort",
    from: "/app/account",
    act: (page, n) =>
      page
        .locator("thead button")
        .nth(n % 3)
        .click(),
  },
  typing("list: type in its search", "/app/account", (page) => page.getByLabel("Find in this list").focus()),
  {
    name: "record: open",
    from: "/app/account",
    act: (page, n) =>
      page
        .locator("tbody tr[aria-rowindex] a")
        .nth(n % 10)
        .click(),
    back: (page) => page.goBack(),
    page: true,
  },
  {
    name: "board: open",
    from: "/app/opportunity",
    act: (page) => page.getByRole("option", { name: /Board by Stage/ }).click(),
    back: (page) => page.goBack(),
    page: true,
  },
  {
    name: "palette: open",
    from: "/app/account",
    act: (page) => page.keyboard.press("Control+k"),
    back: (page) => page.keyboard.press("Escape"),
  },
  typing("palette: type", "/app/account", (page) => page.keyboard.press("Control+k")),
];

const table = [
  "| interaction | next paint p50 | p95 | settled p50 | p95 | processor p50 | requests |",
  "|---|---|---|---|---|---|---|",
];
const notes: string[] = [];

function tell(into: string[], line: string) {
  into.push(line);
  console.log(line);
}

// The whole result is also written to the file MARKDOWN.
afterAll(async () => {
  const text = [
    "# The browser app before a node with 500,000 records",
    `Milliseconds over ${times} times each, in headless Chromium on the node's machine. Next paint is what the Event Timing API says, in steps of 8 ms and from 16 on. Settled is when the page changed for the last time, with all that it had asked for.`,
    table.join("\n"),
    notes.join("\n"),
  ].join("\n\n");
  if (process.env.MARKDOWN) await writeFile(process.env.MARKDOWN, `${text}\n`);
});

test("an interaction is answered within 100 ms, and a page takes three requests", async ({ open }) => {
  const page = await open("office");
  page.setDefaultTimeout(20_000);
  await watch(page);
  const requests = requestsOf(page);
  const slow: string[] = [];
  for (const it of interactions.filter((i) => only.test(i.name))) {
    const figures = await repeat(page, requests, it);
    const of = (name: keyof Figure, share: number) =>
      Math.round(
        part(
          share,
          figures.map((f) => f[name]),
        ),
      );
    const asked = of("requests", 1);
    const cells = [of("answered", 0.5), of("answered", 0.95), of("settled", 0.5), of("settled", 0.95), of("busy", 0.5)];
    tell(table, `| ${[it.name, ...cells, asked].join(" | ")} |`);
    if (of("answered", 0.95) > 100 || (it.page && asked > 3)) slow.push(it.name);
  }
  expect(slow).toEqual([]);
});

test("the first page is there within a second", async ({ open }) => {
  const page = await open("office");
  await watch(page);
  const requests = requestsOf(page);
  const session = await page.context().newCDPSession(page);
  const loads: number[] = [];
  let bytes = 0;
  for (let n = 0; n < 7; n++) {
    await session.send("Network.clearBrowserCache");
    await page.goto("/app/account");
    await page.locator("tbody a").first().waitFor();
    loads.push(await settle(page, requests));
    bytes = await page.evaluate(() =>
      (performance.getEntriesByType("resource") as PerformanceResourceTiming[])
        .filter((r) => r.name.endsWith(".js"))
        .reduce((sum, r) => sum + r.encodedBodySize, 0),
    );
  }
  const median = Math.round(part(0.5, loads));
  tell(
    notes,
    `- A list with nothing in the browser's cache has settled after ${median} ms (median of 7 times), with ${Math.round(bytes / 1024)} KiB of compressed JavaScript.`,
  );
  expect(median).toBeLessThanOrEqual(1000);
});

test("the browser's memory does not grow with the pages that were seen", async ({ open }) => {
  const page = await open("office");
  const session = await page.context().newCDPSession(page);
  const used: number[] = [];
  for (let n = 0; n <= 200; n++) {
    const name = ["Accounts", "Contacts", "Today", "Opportunities"][n % 4] as string;
    await page.getByRole("link", { name, exact: true }).first().click();
    await page.getByRole("heading", { level: 1, name }).waitFor();
    if (n % 50 !== 0 || n === 0) continue;
    await session.send("HeapProfiler.collectGarbage");
    used.push((await session.send("Runtime.getHeapUsage")).usedSize / 2 ** 20);
  }
  tell(
    notes,
    `- Memory after 50, 100, 150 and 200 pages, in MiB after a collection: ${used.map((m) => m.toFixed(1)).join(", ")}.`,
  );
  expect(used.at(-1)).toBeLessThan(1.15 * (used[0] as number));
});

async function repeat(page: Page, requests: Requests, it: Interaction): Promise<Figure[]> {
  await page.goto(it.from);
  await page.getByRole("heading", { level: 1 }).waitFor();
  await settle(page, requests);
  const processor = await processorOf(page);
  const figures: Figure[] = [];
  for (let n = 0; n < times; n++) {
    if (it.name.startsWith("board")) await page.getByRole("combobox", { name: "Shown as" }).click();
    await settle(page, requests);
    figures.push(await measure(page, requests, processor, () => it.act(page, n)));
    await it.back?.(page);
    await settle(page, requests);
  }
  return figures;
}
