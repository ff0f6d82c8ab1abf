import { QueryObserver } from "@tanstack/react-query";
import { expect, onTestFinished, test, vi } from "vitest";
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
