import type { Page, Request } from "playwright-core";

// A Figure is how long one interaction took, in milliseconds from the moment that the browser got the key or click.
export interface Figure {
  answered: number; // until the next paint: what the Event Timing API says of the slowest event of the interaction
  settled: number; // until the page changed for the last time, with all that was asked of the node
  busy: number; // processor time of the page's thread, which other programs on the machine do not change
  requests: number;
}

interface Watch {
  events: { start: number; duration: number }[];
  changed: number; // when the last change of the page was painted
}

declare global {
  interface Window {
    watch: Watch;
  }
}

// watch has every document of the page keep when it was used, and when it last changed.
export const watch = (page: Page) =>
  page.addInitScript(() => {
    window.watch = { events: [], changed: 0 };
    new PerformanceObserver((list) => {
      for (const e of list.getEntries() as (PerformanceEventTiming & { interactionId?: number })[]) {
        if (e.interactionId) window.watch.events.push({ start: e.startTime, duration: e.duration });
      }
    }).observe({ type: "event", durationThreshold: 16, buffered: true } as PerformanceObserverInit);
    const painted = () =>
      requestAnimationFrame(() =>
        setTimeout(() => {
          window.watch.changed = performance.now();
        }),
      );
    new MutationObserver(painted).observe(document, {
      childList: true,
      subtree: true,
      characterData: true,
      attributes: true,
    });
  });

const quiet = 250; // milliseconds without a request or a change, after which a page has settled
const shortest = 16; // the API does not tell of shorter ones

// requestsOf counts what the page asks of the node, but for the beats of its state and of discovery, and live changes.
export function requestsOf(page: Page) {
  const counted = { all: 0, open: new Set<Request>() };
  const matters = (url: string) => url.includes("/api/v1/") && !/\/(status|discovery|changes)$/.test(url);
  page.on("request", (r) => {
    if (!matters(r.url())) return;
    counted.all++;
    counted.open.add(r);
  });
  for (const end of ["requestfinished", "requestfailed"] as const) {
    page.on(end as "requestfinished", (r) => counted.open.delete(r));
  }
  page.on("domcontentloaded", () => counted.open.clear()); // of those of the page before nothing may be told
  return counted;
}

export type Requests = ReturnType<typeof requestsOf>;

// settle waits until the page is quiet, and returns when it last changed, on its own clock.
export async function settle(page: Page, requests: Requests): Promise<number> {
  for (;;) {
    const before = requests.all;
    const { now, changed } = await page.evaluate(() => ({ now: performance.now(), changed: window.watch.changed }));
    if (requests.open.size === 0 && requests.all === before && now - changed > quiet) return changed;
    await page.waitForTimeout(20);
  }
}

// processorOf returns how to read the processor time that the page's thread has taken, in milliseconds.
export async function processorOf(page: Page): Promise<() => Promise<number>> {
  const session = await page.context().newCDPSession(page);
  await session.send("Performance.enable", { timeDomain: "threadTicks" });
  return async () => {
    const { metrics } = await session.send("Performance.getMetrics");
    return 1000 * (metrics.find((m) => m.name === "TaskDuration")?.value ?? 0);
  };
}

// measure does something with the page that is one interaction, and waits until the page has settled.
export async function measure(
  page: Page,
  requests: Requests,
  processor: () => Promise<number>,
  act: () => Promise<unknown>,
): Promise<Figure> {
  const before = await processor();
  const asked = requests.all;
  const began = await page.evaluate(() => {
    window.watch.events = [];
    return performance.now();
  });
  await act();
  const changed = await settle(page, requests);
  const events = await page.evaluate(() => window.watch.events);
  const start = Math.min(...events.map((e) => e.start), Number.POSITIVE_INFINITY);
  return {
    answered: Math.max(shortest, ...events.map((e) => e.duration)),
    settled: Math.max(shortest, changed - (Number.isFinite(start) ? start : began)),
    busy: (await processor()) - before,
    requests: requests.all - asked,
  };
}

// part returns the value below which such a part of them lies.
export function part(of: number, values: number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  return sorted[Math.min(sorted.length - 1, Math.ceil(of * sorted.length) - 1)] ?? 0;
}
