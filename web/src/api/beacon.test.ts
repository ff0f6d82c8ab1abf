import { afterEach, expect, test, vi } from "vitest";
import { beacon } from "./beacon";

vi.mock("./guest", () => ({ guestOf: "madrid" }));

afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

test("round trips are told after a click, seldom, and never by an idle page", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "performance"] });
  const told: unknown[] = [];
  vi.stubGlobal("fetch", async (_: string, request: RequestInit) => {
    if (request.body) told.push(new Headers(request.headers).get("Tradepost-Site"), JSON.parse(request.body as string));
    await new Promise((done) => setTimeout(done, 40));
    return { ok: true, text: async () => "" };
  });
  const page = new EventTarget();
  beacon(page);
  await vi.advanceTimersByTimeAsync(3_600_000);
  expect(told).toEqual([]);
  for (let i = 0; i < 3; i++) {
    page.dispatchEvent(new Event("click"));
    await vi.advanceTimersByTimeAsync(60_000);
  }
  expect(told).toEqual(["madrid", { rtt_ms: [40, 40, 40, 40, 40] }]);
});
