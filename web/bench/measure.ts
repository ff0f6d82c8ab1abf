import type { Page, Request } from "playwright-core";

// Sample holds the timings of one interaction, in milliseconds from when the browser received the key press or click.
export interface Sample {
  nextPaint: number; // the Event Timing API's duration for the slowest event of the interaction
  settled: number; // time until the last DOM change, measured once all API requests have finished
  cpu: number; // CPU time of the page's main thread, which is independent of other load on the machine
  requests: number;
}

interface Activity {
  events: { start: number; duration: number }[];
  lastChange: number; // when the last DOM change was painted
}

declare global {
  interface Window {
    activity: Activity;
  }
}

// recordActivity makes every document that the page loads record its input events and the time of its last
// DOM change in window.activity.
export const recordActivity = (page: Page) =>
  page.addInitScript(() => {
    window.activity = { events: [], lastChange: 0 };
    new PerformanceObserver((list) => {
      for (const e of list.getEntries() as (PerformanceEventTiming & { interactionId?: number })[]) {
        if (e.interactionId) window.activity.events.push({ start: e.startTime, duration: e.duration });
      }
    }).observe({ type: "event", durationThreshold: 16, buffered: true } as PerformanceObserverInit);
    const recordPaint = () =>
      requestAnimationFrame(() =>
        setTimeout(() => {
          window.activity.lastChange = performance.now();
        }),
      );
    new MutationObserver(recordPaint).observe(document, {
      childList: true,
      subtree: true,
      characterData: true,
      attributes: true,
    });
  });

const idleMs = 250; // a page counts as idle after this long without a DOM change, if no request is open
const minEventMs = 16; // milliseconds; the Event Timing API does not report shorter events

// trackRequests counts the page's API requests, except status and discovery polls and the change stream.
export function trackRequests(page: Page) {
  const requests = { all: 0, open: new Set<Request>() };
  const isTracked = (url: string) => url.includes("/api/v1/") && !/\/(status|discovery|changes)$/.test(url);
  page.on("request", (r) => {
    if (!isTracked(r.url())) return;
    requests.all++;
    requests.open.add(r);
  });
  for (const end of ["requestfinished", "requestfailed"] as const) {
    page.on(end as "requestfinished", (r) => requests.open.delete(r));
  }
  page.on("domcontentloaded", () => requests.open.clear()); // the previous page's requests may never report their end
  return requests;
}

export type TrackedRequests = ReturnType<typeof trackRequests>;

// waitUntilIdle waits until the page is idle and returns the time of its last DOM change, on the page's
// clock.
export async function waitUntilIdle(page: Page, requests: TrackedRequests): Promise<number> {
  for (;;) {
    const before = requests.all;
    const { now, changed: lastChange } = await page.evaluate(() => ({
      now: performance.now(),
      changed: window.activity.lastChange,
    }));
    if (requests.open.size === 0 && requests.all === before && now - lastChange > idleMs) return lastChange;
    await page.waitForTimeout(20);
  }
}

// watchPaint starts to wait for an element. The function that it returns gives the Unix time in milliseconds at which the
// element was first painted fully opaque.
export async function watchPaint(page: Page, selector: string): Promise<() => Promise<number>> {
  const watch = await page.evaluateHandle((selector) => {
    const time = new Promise<number>((resolve) => {
      const onFrame = () => {
        if (getComputedStyle(document.querySelector(selector) as Element).opacity !== "1")
          requestAnimationFrame(onFrame);
        else setTimeout(() => resolve(performance.timeOrigin + performance.now()));
      };
      new MutationObserver((_, observer) => {
        if (!document.querySelector(selector)) return;
        observer.disconnect();
        requestAnimationFrame(onFrame);
      }).observe(document, { childList: true, subtree: true });
    });
    return { time };
  }, selector);
  return () => watch.evaluate(({ time }) => time);
}

// cpuTimer returns a function that reads the CPU time used by the page's main thread, in milliseconds.
export async function cpuTimer(page: Page): Promise<() => Promise<number>> {
  const session = await page.context().newCDPSession(page);
  await session.send("Performance.enable", { timeDomain: "threadTicks" });
  return async () => {
    const { metrics } = await session.send("Performance.getMetrics");
    return 1000 * (metrics.find((m) => m.name === "TaskDuration")?.value ?? 0);
  };
}

// measure performs one interaction, waits until the page has settled, and returns the timings.
export async function measure(
  page: Page,
  requests: TrackedRequests,
  cpuTime: () => Promise<number>,
  interact: () => Promise<unknown>,
): Promise<Sample> {
  const before = await cpuTime();
  const requestsBefore = requests.all;
  const startedAt = await page.evaluate(() => {
    window.activity.events = [];
    return performance.now();
  });
  await interact();
  const lastChange = await waitUntilIdle(page, requests);
  const events = await page.evaluate(() => window.activity.events);
  const start = Math.min(...events.map((e) => e.start), Number.POSITIVE_INFINITY);
  return {
    nextPaint: Math.max(minEventMs, ...events.map((e) => e.duration)),
    settled: Math.max(minEventMs, lastChange - (Number.isFinite(start) ? start : startedAt)),
    cpu: (await cpuTime()) - before,
    requests: requests.all - requestsBefore,
  };
}

// quantile returns the q-quantile of values by the nearest-rank method, or 0 if values is empty.
export function quantile(q: number, values: number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  return sorted[Math.min(sorted.length - 1, Math.ceil(q * sorted.length) - 1)] ?? 0;
}
