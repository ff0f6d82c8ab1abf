import type { Page, Request } from "playwright-core";

declare global {
  interface Window {
    recorder: { intervals: Map<number, [run: () => void, ms: number]>; clockOffset: number };
  }
}

// A Step is what one action of a user sends, and what the page then sends by itself. bench/workday_script.go reads it.
export interface Step {
  name: string;
  requests: string[]; // "METHOD path" or "METHOD path body"
  polls: Record<string, number>; // the period of a request, in seconds
  refetches: Record<string, string>; // the entities whose changes repeat a request, separated by spaces
}

const quietMs = 600; // longer than the app's delays for typing and for live updates

// controlTimers runs in the page. It holds back the polls, so that every request has one known cause.
function controlTimers() {
  window.recorder = { intervals: new Map(), clockOffset: 0 };
  const [start, stop, now] = [window.setInterval.bind(window), window.clearInterval.bind(window), Date.now];
  Date.now = () => now() + window.recorder.clockOffset;
  Object.assign(window, {
    setInterval(run: () => void, ms: number) {
      if (ms < 2_000) return start(run, ms);
      const id = start(() => {}, ms);
      window.recorder.intervals.set(id, [run, ms]);
      return id;
    },
    clearInterval(id: number) {
      window.recorder.intervals.delete(id);
      stop(id);
    },
  });
}

// A Recorder records the API requests of a page.
export class Recorder {
  private readonly open = new Set<Request>();
  private sent: string[] = [];
  private lastActivity = 0;
  private clockOffset = 0;

  // entities are those that other users change.
  constructor(
    private readonly page: Page,
    private readonly entities: string[],
  ) {}

  // start reloads the page with its timers under control.
  async start() {
    await this.page.addInitScript(controlTimers);
    await this.page.reload();
    this.page.on("request", (request) => {
      this.lastActivity = performance.now();
      const path = request.url().split("/api/v1/")[1];
      if (!path || /^(changes|demo)/.test(path)) return;
      this.open.add(request);
      this.sent.push(`${request.method()} ${path} ${request.postData() ?? ""}`.trim());
    });
    const end = (request: Request) => {
      this.open.delete(request);
      this.lastActivity = performance.now();
    };
    this.page.on("requestfinished", end).on("requestfailed", end);
    await this.during(() => this.page.getByRole("heading", { level: 1 }).waitFor());
  }

  async record(name: string, action: () => Promise<unknown>): Promise<Step> {
    const step: Step = { name, requests: await this.during(action), polls: {}, refetches: {} };
    const periods = await this.page.evaluate(() => [...window.recorder.intervals.values()].map(([, ms]) => ms));
    for (const ms of new Set(periods))
      for (const request of await this.during(() => this.poll(ms))) step.polls[request] = ms / 1000;
    for (const entity of this.entities)
      for (const request of new Set(await this.during(() => this.announceChange(entity))))
        step.refetches[request] = `${step.refetches[request] ?? ""} ${entity}`.trim();
    await this.setClock(0);
    return step;
  }

  // warmUp performs an action as if an hour ago, so that the steps lack only what a tab loads once.
  async warmUp(action: () => Promise<unknown>) {
    await this.setClock(-3_600_000);
    await this.during(action);
    await this.setClock(0);
  }

  private setClock(offset: number) {
    return this.page.evaluate((offset) => {
      window.recorder.clockOffset = offset;
    }, offset);
  }

  // during returns the requests from the start of an action until the page is quiet.
  private async during(action: () => Promise<unknown>): Promise<string[]> {
    this.sent = [];
    await action();
    this.lastActivity = performance.now();
    while (this.open.size > 0 || performance.now() - this.lastActivity < quietMs) {
      await this.page.waitForTimeout(quietMs / 3);
      await this.page.evaluate(() => new Promise((resolve) => requestIdleCallback(resolve, { timeout: 2_000 })));
    }
    return this.sent;
  }

  private poll(period: number) {
    return this.page.evaluate((period) => {
      for (const [run, ms] of [...window.recorder.intervals.values()]) if (ms === period) run();
    }, period);
  }

  // announceChange reports a changed record as another tab would. The clock advances, so that no refetch is delayed.
  private announceChange(entity: string) {
    this.clockOffset += 10_000;
    return this.page.evaluate(
      ({ entity, offset }) => {
        window.recorder.clockOffset = offset;
        new BroadcastChannel("tradepost.changes").postMessage({ entity, id: "another", rev: 1 });
      },
      { entity, offset: this.clockOffset },
    );
  }
}
