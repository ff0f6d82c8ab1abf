import { InfiniteQueryObserver, QueryObserver } from "@tanstack/react-query";
import { expect, onTestFinished, test, vi } from "vitest";
import { clock } from "./changes";
import { queryClient, statusQuery } from "./hooks";
import { createRefresher } from "./live";

test("a query in flight during a change completes, is shown, and is then refetched", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const resolvers: ((n: number) => void)[] = [];
  const queryFn = () => new Promise<number>((resolve) => resolvers.push(resolve));
  const list = new QueryObserver(queryClient, { queryKey: ["list", "lead"], queryFn });
  onTestFinished(list.subscribe(() => {}));
  const onEvent = createRefresher(new AbortController().signal);
  for (const n of [0, 1]) {
    onEvent({ entity: "lead", id: "a" });
    await vi.advanceTimersByTimeAsync(1_000);
    resolvers[n]?.(n);
    await vi.advanceTimersByTimeAsync(1_000);
    expect([list.getCurrentResult().data, resolvers.length]).toEqual([n, n + 2]);
  }
});

test("constant changes refetch a list every 10 s, but the changed record and the user's edits at once", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const show = (...queryKey: string[]) => {
    const queryFn = vi.fn(async () => 1);
    onTestFinished(new QueryObserver(queryClient, { queryKey, queryFn }).subscribe(() => {}));
    return queryFn;
  };
  const queries = [show("list", "quote"), show("item", "quote", "a")];
  const onEvent = createRefresher(new AbortController().signal);
  const fetchesDuring = async (ms: number, changing = true) => {
    for (const query of queries) query.mockClear();
    for (let elapsed = 0; elapsed < ms; elapsed += 250) {
      if (changing) onEvent({ entity: "quote", id: "a" });
      await vi.advanceTimersByTimeAsync(250);
    }
    return queries.map((query) => query.mock.calls.length);
  };
  await fetchesDuring(15_000);
  expect(await fetchesDuring(30_000)).toEqual([3, 120]);
  clock.ownEdit = ++clock.now;
  expect(await fetchesDuring(250)).toEqual([1, 1]);
  expect(await fetchesDuring(250)).toEqual([0, 1]);
  expect(await fetchesDuring(10_000, false)).toEqual([1, 0]);
});

function startRefresher() {
  vi.useFakeTimers();
  const controller = new AbortController();
  onTestFinished(() => {
    controller.abort();
    queryClient.clear();
    vi.useRealTimers();
  });
  return createRefresher(controller.signal);
}

// observe displays a query whose requests take 10 ms, and returns its query function.
async function observe(queryKey: string[], dependsOn?: string[]) {
  const queryFn = vi.fn(() => new Promise((resolve) => setTimeout(resolve, 10, 1)));
  onTestFinished(new QueryObserver(queryClient, { queryKey, queryFn, meta: { dependsOn } }).subscribe(() => {}));
  await vi.advanceTimersByTimeAsync(10);
  return queryFn.mockClear();
}

test("a change does not refetch what a save or a new page has requested since", async () => {
  const onEvent = startRefresher();
  const [saved, other] = [await observe(["item", "case", "a"]), await observe(["list", "case"])];
  onEvent({ entity: "case", id: "a" });
  queryClient.invalidateQueries({ queryKey: ["item"] });
  const opened = await observe(["list", "case", "new page"]);
  await vi.advanceTimersByTimeAsync(2_000);
  expect([saved, other, opened].map((q) => q.mock.calls.length)).toEqual([1, 1, 0]);
});

test("a canceled request or a further page does not replace the refetch after a change", async () => {
  const onEvent = startRefresher();
  const queryFn = vi.fn(async (_: { pageParam: number }) => 1);
  const options = { queryKey: ["list", "case"], queryFn, initialPageParam: 0, getNextPageParam: () => 1 };
  const pages = new InfiniteQueryObserver(queryClient, options);
  onTestFinished(pages.subscribe(() => {}));
  const canceled = await observe(["item", "case", "a"]);
  onEvent({ entity: "case", id: "a" });
  pages.fetchNextPage();
  queryClient.refetchQueries({ queryKey: ["item"] });
  queryClient.cancelQueries({ queryKey: ["item"] });
  await vi.advanceTimersByTimeAsync(2_000);
  expect(queryFn.mock.calls.map(([call]) => call.pageParam)).toEqual([0, 1, 0, 1]);
  expect(canceled).toHaveBeenCalledTimes(2);
});

test("a query that depends on a record ignores the entity's other records", async () => {
  const onEvent = startRefresher();
  const sidebar = await observe(["sidebar"], ["a"]);
  for (const [requests, id] of ["b", "a"].entries()) {
    onEvent({ entity: "case", id });
    await vi.advanceTimersByTimeAsync(1_000);
    expect(sidebar).toHaveBeenCalledTimes(requests);
  }
});

const pending = { entity: "case", id: "a" };

test.for([
  ["heartbeats", ["heartbeat"], 0],
  ["committed edits", [pending, { ...pending, rev: 1 }], 0],
  ["edits that stay pending", [pending, "heartbeat"], 1],
  ["silence", [], 1],
] as const)("status requests during 6 s of %s", async ([, events, requests]) => {
  const onEvent = startRefresher();
  const status = await observe(["status"]);
  for (let second = 0; second < 6; second++) {
    for (const event of events) onEvent(event);
    await vi.advanceTimersByTimeAsync(1_000);
  }
  expect(status).toHaveBeenCalledTimes(requests);
});

test("the status is polled rarely only while all is well", () => {
  const interval = statusQuery.refetchInterval as (query: object) => number;
  const seconds = (data: object, error?: Error) =>
    interval({ state: { data: { ready: true, ...data }, error } }) / 1000;
  expect(seconds({})).toBe(20);
  expect(seconds({ sync: { state: "up_to_date" }, outbox: { entries: 1, internal: 1 } })).toBe(20);
  expect(seconds({}, new Error())).toBe(5);
  expect(seconds({ ready: false })).toBe(5);
  expect(seconds({ outbox: { entries: 1 } })).toBe(5);
  expect(seconds({ connected: false, sync: { state: "offline" } })).toBe(5);
  expect(seconds({ connected: false, sync: { state: "up_to_date" } })).toBe(1);
});

test("changes that arrive in rare, large batches also make the office busy", async () => {
  const onEvent = startRefresher();
  const list = await observe(["list", "lead"]);
  for (let batch = 0; batch < 30; batch++) {
    if (batch === 10) list.mockClear();
    for (let n = 0; n < 40; n++) onEvent({ entity: "lead", id: `${batch}.${n}` });
    await vi.advanceTimersByTimeAsync(2_000);
  }
  expect(list.mock.calls.length).toBe(4);
});
