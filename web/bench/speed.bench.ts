import { writeFile } from "node:fs/promises";
import type { Page } from "playwright-core";
import { afterAll, expect } from "vitest";
import { test } from "../test/browser";
import {
  cpuTimer,
  measure,
  quantile,
  recordActivity,
  type Sample,
  type TrackedRequests,
  trackRequests,
  waitUntilIdle,
  watchPaint,
} from "./measure";

const repetitions = Number(process.env.TIMES ?? 25); // repetitions of each interaction
const nameFilter = new RegExp(process.env.ONLY ?? ""); // selects interactions by name

interface Interaction {
  name: string;
  from: string; // path of the starting page
  act: (page: Page, n: number) => Promise<unknown>;
  reset?: (page: Page) => Promise<unknown>; // restores the starting state for the next repetition
  maxRequests?: number; // set if the interaction opens a page
}

const navigationInteraction = (name: string, from: string, link: string, maxRequests = 3): Interaction => ({
  name,
  from,
  act: (page) => page.getByRole("link", { name: link, exact: true }).first().click(),
  reset: (page) => page.goBack(),
  maxRequests,
});

const typeLetter = (page: Page, n: number) => page.keyboard.press("northwestern"[n % 12] as string);
const clearAfterSixLetters = async (page: Page, n: number) => {
  if (n % 6 === 5) for (let i = 0; i < 6; i++) await page.keyboard.press("Backspace");
};

let lastRepetition = 0;
const typingInteraction = (name: string, from: string, focusInput: (page: Page) => Promise<unknown>): Interaction => ({
  name,
  from,
  act: async (page, n) => {
    if (n === 0) await focusInput(page);
    lastRepetition = n;
    await typeLetter(page, n % 6);
  },
  reset: (page) => clearAfterSixLetters(page, lastRepetition),
});

const interactions: Interaction[] = [
  navigationInteraction("home: open", "/app/account", "Home", 12), // one or two for each tile and panel, in parallel
  navigationInteraction("dashboard: open", "/app/", "Dashboards"),
  navigationInteraction("list: open", "/app/", "Accounts"),
  {
    name: "list: page down",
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
  typingInteraction("list: type in search", "/app/account", (page) => page.getByLabel("Search this list").focus()),
  {
    name: "record: open",
    from: "/app/account",
    act: (page, n) =>
      page
        .locator("tbody td:nth-child(2) a")
        .nth(n % 10)
        .click(),
    reset: (page) => page.goBack(),
    maxRequests: 3,
  },
  {
    name: "board: open",
    from: "/app/opportunity",
    act: (page) => page.getByRole("option", { name: /Board by Stage/ }).click(),
    reset: (page) => page.goBack(),
    maxRequests: 3,
  },
  {
    name: "palette: open",
    from: "/app/account",
    act: (page) => page.keyboard.press("Control+k"),
    reset: (page) => page.keyboard.press("Escape"),
  },
  typingInteraction("palette: type", "/app/account", (page) => page.keyboard.press("Control+k")),
];

const resultTable = [
  "| interaction | next paint p50 | p95 | settled p50 | p95 | CPU p50 | requests |",
  "|---|---|---|---|---|---|---|",
];
const notes: string[] = [];

function addReportLine(lines: string[], line: string) {
  lines.push(line);
  console.log(line);
}

// If MARKDOWN is set, the results are also written to that file.
afterAll(async () => {
  const text = [
    "# Web app performance with 500,000 records",
    `Times are in milliseconds, over ${repetitions} runs of each interaction in headless Chromium on the node's machine. Next paint comes from the Event Timing API, which has a resolution of 8 ms and a minimum of 16 ms. Settled is the time of the last DOM change after all requests have finished.`,
    resultTable.join("\n"),
    notes.join("\n"),
  ].join("\n\n");
  if (process.env.MARKDOWN) await writeFile(process.env.MARKDOWN, `${text}\n`);
});

test("an interaction paints within 100 ms, and a page needs few requests", async ({ open }) => {
  const page = await open("office");
  page.setDefaultTimeout(20_000);
  await recordActivity(page);
  const requests = trackRequests(page);
  const failedInteractions: string[] = [];
  for (const interaction of interactions.filter((i) => nameFilter.test(i.name))) {
    const samples = await measureRepeatedly(page, requests, interaction);
    const percentile = (name: keyof Sample, q: number) =>
      Math.round(
        quantile(
          q,
          samples.map((sample) => sample[name]),
        ),
      );
    const maxRequests = percentile("requests", 1);
    const cells = [
      percentile("nextPaint", 0.5),
      percentile("nextPaint", 0.95),
      percentile("settled", 0.5),
      percentile("settled", 0.95),
      percentile("cpu", 0.5),
    ];
    addReportLine(resultTable, `| ${[interaction.name, ...cells, maxRequests].join(" | ")} |`);
    if (percentile("nextPaint", 0.95) > 100 || maxRequests > (interaction.maxRequests ?? Number.POSITIVE_INFINITY))
      failedInteractions.push(interaction.name);
  }
  expect(failedInteractions).toEqual([]);
});

test("the first page loads within a second", async ({ open }) => {
  const page = await open("office");
  await recordActivity(page);
  const requests = trackRequests(page);
  const session = await page.context().newCDPSession(page);
  const loadTimesMs: number[] = [];
  let bytes = 0;
  for (let n = 0; n < 7; n++) {
    await session.send("Network.clearBrowserCache");
    await page.goto("/app/account");
    await page.locator("tbody a").first().waitFor();
    loadTimesMs.push(await waitUntilIdle(page, requests));
    bytes = await page.evaluate(() =>
      (performance.getEntriesByType("resource") as PerformanceResourceTiming[])
        .filter((r) => r.name.endsWith(".js"))
        .reduce((sum, r) => sum + r.encodedBodySize, 0),
    );
  }
  const median = Math.round(quantile(0.5, loadTimesMs));
  addReportLine(
    notes,
    `- With an empty browser cache, a list settles after ${median} ms (median of 7 runs) and loads ${Math.round(bytes / 1024)} KiB of compressed JavaScript.`,
  );
  expect(median).toBeLessThanOrEqual(1000);
});

test("an incoming call is on the screen within 50 ms", async ({ cluster, open }) => {
  const secret = `whsec_${btoa(crypto.randomUUID())}`;
  await cluster.send("office", "POST", "phone-lines", {
    name: "desk",
    provider: "generic",
    agents: ["ana@example.com"],
    secret,
  });
  const contacts = await cluster.list("office", "contact", 'phone != null && last_name.startsWith("A")');
  const page = await open("office");
  await recordActivity(page);
  const requests = trackRequests(page);
  await page.goto("/app/account");
  const [named, settled]: [number[], number[]] = [[], []];
  for (const contact of contacts.slice(0, repetitions)) {
    await page.locator("tbody a").first().waitFor();
    await waitUntilIdle(page, requests);
    const painted = await watchPaint(page, ".mantine-Notification-root");
    const start = performance.timeOrigin + performance.now();
    const body = JSON.stringify({ call_id: crypto.randomUUID(), status: "ringing", number: contact.phone });
    const headers = { Authorization: `Bearer ${secret}` };
    await fetch(`${cluster.at("office").address}/phone/desk`, { method: "POST", headers, body });
    named.push((await painted()) - start);
    await page.getByLabel("Notes").waitFor();
    settled.push((await waitUntilIdle(page, requests)) + (await page.evaluate(() => performance.timeOrigin)) - start);
    await page.locator(".mantine-Notification-root").waitFor({ state: "detached" });
    await page.goBack();
  }
  const summary = (ms: number[]) => `${Math.round(quantile(0.5, ms))} ms (p95 ${Math.round(quantile(0.95, ms))} ms)`;
  addReportLine(
    notes,
    `- After a call event is sent, the caller is on the screen in a median of ${summary(named)}, and the call's page with the customer's records settles in ${summary(settled)}.`,
  );
  expect(quantile(0.5, named)).toBeLessThanOrEqual(50);
});

test("browser memory does not grow with the number of pages visited", async ({ open }) => {
  const page = await open("office");
  const session = await page.context().newCDPSession(page);
  const heapMiB: number[] = [];
  for (let n = 0; n <= 200; n++) {
    const name = ["Accounts", "Contacts", "Home", "Opportunities"][n % 4] as string;
    await page.getByRole("link", { name, exact: true }).first().click();
    await page.getByRole("heading", { level: 1, name }).waitFor();
    if (n % 50 !== 0 || n === 0) continue;
    await session.send("HeapProfiler.collectGarbage");
    heapMiB.push((await session.send("Runtime.getHeapUsage")).usedSize / 2 ** 20);
  }
  addReportLine(
    notes,
    `- Memory after 50, 100, 150 and 200 pages, in MiB after garbage collection: ${heapMiB.map((m) => m.toFixed(1)).join(", ")}.`,
  );
  expect(heapMiB.at(-1)).toBeLessThan(1.15 * (heapMiB[0] as number));
});

async function measureRepeatedly(page: Page, requests: TrackedRequests, interaction: Interaction): Promise<Sample[]> {
  await page.goto(interaction.from);
  await page.getByRole("heading", { level: 1 }).waitFor();
  await waitUntilIdle(page, requests);
  const cpuTime = await cpuTimer(page);
  const samples: Sample[] = [];
  for (let n = 0; n < repetitions; n++) {
    if (interaction.name.startsWith("board")) await page.getByRole("combobox", { name: "View as" }).click();
    await waitUntilIdle(page, requests);
    samples.push(await measure(page, requests, cpuTime, () => interaction.act(page, n)));
    await interaction.reset?.(page);
    await waitUntilIdle(page, requests);
  }
  return samples;
}
