import { expect, onTestFinished, test, vi } from "vitest";
import { ask as askPortal } from "../portal/ask";
import { ask } from "./client";

// node answers each request with the next status, where 0 is a lost response, and returns the keys that it saw.
function node(...statuses: number[]) {
  const keys: (string | null)[] = [];
  vi.stubGlobal("fetch", async (_: string, init: RequestInit) => {
    keys.push(new Headers(init.headers).get("Idempotency-Key"));
    const status = statuses.shift();
    if (!status) throw new TypeError("network error");
    return new Response("{}", { status, headers: status < 300 ? { "Tradepost-Saved": "here" } : {} });
  });
  vi.useFakeTimers({ toFake: ["Date"] });
  onTestFinished(() => {
    vi.unstubAllGlobals();
    vi.useRealTimers();
  });
  return keys;
}

const clients = {
  app: (name: string) => ask("POST", "account", { body: { name } }).catch(() => {}),
  portal: (name: string) => askPortal("POST", "account", { name }).catch(() => {}),
};

for (const [name, save] of Object.entries(clients)) {
  test(`${name}: a write keeps its key until its outcome is known`, async () => {
    const keys = node(0, 503, 429, 201, 201);
    for (let i = 0; i < 5; i++) await save("Acme");
    expect(keys[0]).toMatch(/^"[0-9a-f]{32}"$/);
    expect(keys.map((key) => key === keys[0])).toEqual([true, true, true, true, false]);
  });

  test(`${name}: after another edit, the same write is a new one`, async () => {
    const keys = node(0, 201, 201);
    for (const name of ["A", "B", "A"]) {
      await save(name);
      vi.advanceTimersByTime(1);
    }
    expect(new Set(keys).size).toBe(3);
  });
}

test("a read has no key", async () => {
  const keys = node(200);
  await ask("GET", "account");
  expect(keys).toEqual([null]);
});
