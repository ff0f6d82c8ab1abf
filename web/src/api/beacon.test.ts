import { afterEach, expect, test, vi } from "vitest";
import { startRttBeacon } from "./beacon";

vi.mock("./roaming", () => ({ roamingSite: "madrid" }));

afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

test("reports round-trip times after a click, at a limited rate, and never from an idle page", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "performance"] });
  const reported: unknown[] = [];
  vi.stubGlobal("fetch", async (_: string, request: RequestInit) => {
    if (request.body)
      reported.push(new Headers(request.headers).get("Tradepost-Site"), JSON.parse(request.body as string));
    await new Promise((done) => setTimeout(done, 40));
    return { ok: true, text: async () => "" };
  });
  const page = new EventTarget();
  startRttBeacon(page);
  await vi.advanceTimersByTimeAsync(3_600_000);
  expect(reported).toEqual([]);
  for (let i = 0; i < 3; i++) {
    page.dispatchEvent(new Event("click"));
    await vi.advanceTimersByTimeAsync(60_000);
  }
  expect(reported).toEqual(["madrid", { rtt_ms: [40, 40, 40, 40, 40] }]);
});
