import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { api } from "./client";
import { recordContact } from "./idleTimeout";

let requests: Request[];
const silence = (request: Request) =>
  new Promise((_, reject) => {
    requests.push(request);
    request.signal.onabort = () => reject(request.signal.reason);
  });
const codeOf = (result: Promise<unknown>) => result.catch((error) => error.code);
const save = () => codeOf(api.post("/{entity}", { path: { entity: "lead" }, body: { name: "Ana" } }));
const poll = () => codeOf(api.get("/status"));
const aborted = () => requests.map((r) => r.signal.aborted);

beforeEach(() => {
  requests = [];
  vi.useFakeTimers();
  vi.stubGlobal("location", new URL("http://localhost"));
  vi.stubGlobal("fetch", silence);
});

afterEach(async () => {
  await vi.runAllTimersAsync();
  vi.useRealTimers();
});

test("a save at a silent node fails, and its retry has the same idempotency key", async () => {
  const results = [save(), poll()];
  await vi.advanceTimersByTimeAsync(16_000);
  expect(await Promise.all(results)).toEqual(["unreachable", "unreachable"]);
  save();
  await vi.advanceTimersByTimeAsync(0);
  expect(aborted()).toEqual([true, true, false]);
  const [first, , retry] = requests.map((r) => r.headers.get("Idempotency-Key"));
  expect(first).toBeTruthy();
  expect(retry).toBe(first);
});

test.each([
  ["heartbeats arrive", false, () => new Promise(recordContact)],
  ["status requests succeed", false, async () => Response.json({})],
  ["status requests fail at once", true, () => Promise.reject(new TypeError("no route to host"))],
])("a slow save while %s is aborted: %s", async (_, want, status) => {
  vi.stubGlobal("fetch", (request: Request) => (request.method === "GET" ? status() : silence(request)));
  save();
  for (let i = 0; i < 30; i++) {
    poll();
    await vi.advanceTimersByTimeAsync(5_000);
  }
  expect(aborted()).toEqual([want]);
});

test("file transfers continue even if they delay the heartbeats", async () => {
  api.put("/file/{id}/content", { path: { id: "1" }, query: { offset: 0 }, body: new Blob(["a"]) });
  api.getResponse("/file/{id}/content", { path: { id: "1" } });
  poll();
  await vi.advanceTimersByTimeAsync(150_000);
  expect(aborted()).toEqual([false, false, true]);
});
