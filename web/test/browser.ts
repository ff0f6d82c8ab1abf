import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import type axe from "axe-core";
import { type Browser, chromium, type Page } from "playwright-core";
import { test as base, inject } from "vitest";
import { Cluster, type Place, password } from "./cluster";

export interface Look {
  language?: string;
  dark?: boolean;
  phone?: boolean;
}

interface Fixtures {
  cluster: Cluster;
  browser: Browser;
  open: (place: string, look?: Look) => Promise<Page>;
}

// test gives a test the cluster that runs for all, and a browser in which open signs Ana in at a node.
export const test = base.extend<Fixtures>({
  // biome-ignore lint/correctness/noEmptyPattern: vitest reads from it which fixtures are needed
  cluster: async ({}, use) => use(new Cluster(inject("places"))),
  browser: [
    // biome-ignore lint/correctness/noEmptyPattern: as above
    async ({}, use) => {
      const browser = await browse();
      await use(browser);
      await browser.close();
    },
    { scope: "file" },
  ],
  open: async ({ cluster, browser }, use) => {
    const pages: Page[] = [];
    await use(async (place, look) => {
      const page = await signIn(browser, cluster.at(place), "ana@example.com", look);
      pages.push(page);
      return page;
    });
    for (const page of pages) await page.context().close();
  },
});

// The whole browser draws its own windows even where nobody sees them, and tests take half as long again.
const shell = "/usr/bin/chromium-headless-shell";
const executablePath = process.env.CHROMIUM ?? (existsSync(shell) ? shell : "/usr/bin/chromium");

export const browse = (): Promise<Browser> => chromium.launch({ executablePath, args: ["--no-sandbox"] });

// visit opens a browser that nobody has used. What it refuses or a script throws fails the test.
export async function visit(browser: Browser, at: Place, look: Look = {}): Promise<Page> {
  const context = await browser.newContext({
    baseURL: at.address,
    locale: look.language ?? "en",
    colorScheme: look.dark ? "dark" : "light",
    viewport: look.phone ? { width: 390, height: 844 } : { width: 1280, height: 800 },
    reducedMotion: "reduce",
  });
  await context.addInitScript({ path: createRequire(import.meta.url).resolve("axe-core/axe.min.js") });
  const page = await context.newPage();
  page.on("pageerror", (error) => {
    if (error.name !== "AbortError") throw error; // a request that nobody waits for any more is no fault
  });
  page.on("console", (message) => {
    if (message.type() === "error" && /Content Security|Trusted/.test(message.text())) throw new Error(message.text());
  });
  return page;
}

// signIn opens the app at a node as somebody.
export async function signIn(browser: Browser, at: Place, email: string, look: Look = {}): Promise<Page> {
  const page = await visit(browser, at, look);
  await page.goto("/signin?next=/app/");
  await page.locator("[name=email]").fill(email);
  await page.locator("[name=password]").fill(password);
  await page.keyboard.press("Enter");
  await page.waitForURL((url) => url.pathname.startsWith("/app/"));
  return page;
}

// hold keeps requests from the node, and returns how to let them go.
export async function hold(page: Page, url: RegExp): Promise<() => void> {
  let release = () => {};
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  await page.route(url, (route) => released.then(() => route.continue()));
  return release;
}

// barriers are what axe finds on a page that keeps people from using it. With sizes it also measures what is to be
// pressed, its one rule of WCAG 2.2.
export async function barriers(page: Page, sizes = false): Promise<string[]> {
  const { violations } = await page.evaluate(
    (enabled) =>
      (window as unknown as { axe: typeof axe }).axe.run({
        resultTypes: ["violations"],
        rules: { "target-size": { enabled } },
      }),
    sizes,
  );
  return violations.flatMap((v) => v.nodes.map((node) => `${v.id}: ${node.html}\n${node.failureSummary}`));
}
