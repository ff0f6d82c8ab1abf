import { expect, test, vi } from "vitest";
import { Gap } from "./changes";

test.for([
  ["1.10.4.2", 0],
  ["1.100.4.2", 0],
  ["1.9.4.2", 1],
  ["1.10.4.1", 1],
] as const)("an answer at %s, before or after a stream from 1.10.4.2, is read again %i times", ([mark, times]) => {
  for (const early of [true, false]) {
    const [gap, missed] = [new Gap(), vi.fn()];
    const read = (at: string) => gap.read(new Headers({ "Tradepost-Mark": at }));
    if (early) read(mark);
    read("1.10.4.2");
    gap.watch("1.10.4.2", missed);
    if (!early) read(mark);
    read("1.10.4.2");
    expect(missed).toHaveBeenCalledTimes(times);
  }
});
