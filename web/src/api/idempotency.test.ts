import { expect, onTestFinished, test, vi } from "vitest";
import { api as portalApi } from "../portal/api";
import { api } from "./client";

// stubNode answers each request with the next status, where 0 is a lost response. It returns an array that
// collects the idempotency key of each request.
function stubNode(...statuses: number[]) {
  const keys: (string | null)[] = [];
  vi.stubGlobal("fetch", async (request: Request) => {
    keys.push(request.headers.get("Idempotency-Key"));
    const status = statuses.shift();
    if (!status) throw new TypeError("network error");
    return new Response("{}", { status, headers: status < 300 ? { "Tradepost-Saved": "local" } : {} });
  });
  vi.stubGlobal("location", new URL("http://localhost"));
  vi.useFakeTimers({ toFake: ["Date"] });
  onTestFinished(() => {
    vi.unstubAllGlobals();
    vi.useRealTimers();
  });
  return keys;
}

const saveByClient = {
  app: (name: string) => api.post("/{entity}", { path: { entity: "account" }, body: { name } }).catch(() => {}),
  portal: (name: string) =>
    portalApi.post("/{entity}", { path: { entity: "account" }, body: { name } }).catch(() => {}),
};

for (const [name, save] of Object.entries(saveByClient)) {
  test(`${name}: a write keeps its key until its outcome is known`, async () => {
    const keys = stubNode(0, 503, 429, 201, 201);
    for (let i = 0; i < 5; i++) await save("Acme");
    expect(keys[0]).toMatch(/^"[0-9a-f]{32}"$/);
    expect(keys.map((key) => key === keys[0])).toEqual([true, true, true, true, false]);
  });

  test(`${name}: repeating a write after another edit uses a new key`, async () => {
    const keys = stubNode(0, 201, 201);
    for (const name of ["A", "B", "A"]) {
      await save(name);
      vi.advanceTimersByTime(1);
    }
    expect(new Set(keys).size).toBe(3);
  });
}

test("a read has no key", async () => {
  const keys = stubNode(200);
  await api.get("/{entity}", { path: { entity: "account" } });
  expect(keys).toEqual([null]);
});
