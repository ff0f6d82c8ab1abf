import { QueryObserver } from "@tanstack/react-query";
import { expect, onTestFinished, test, vi } from "vitest";
import { ownEdits } from "./changes";
import { queryClient } from "./hooks";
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
  ownEdits.count++;
  expect(await fetchesDuring(250)).toEqual([1, 1]);
  expect(await fetchesDuring(250)).toEqual([0, 1]);
  expect(await fetchesDuring(10_000, false)).toEqual([1, 0]);
});
