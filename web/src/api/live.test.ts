import { QueryObserver } from "@tanstack/react-query";
import { expect, onTestFinished, test, vi } from "vitest";
import { queries } from "./hooks";
import { refresher } from "./live";

test("a read that a change overtakes is finished, shown, and made again", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const answers: ((n: number) => void)[] = [];
  const queryFn = () => new Promise<number>((answer) => answers.push(answer));
  const list = new QueryObserver(queries, { queryKey: ["list", "lead"], queryFn });
  onTestFinished(list.subscribe(() => {}));
  const hear = refresher(new AbortController().signal);
  for (const n of [0, 1]) {
    hear({ entity: "lead", id: "a" });
    await vi.advanceTimersByTimeAsync(1_000);
    answers[n]?.(n);
    await vi.advanceTimersByTimeAsync(1_000);
    expect([list.getCurrentResult().data, answers.length]).toEqual([n, n + 2]);
  }
});
