import { expect, test, vi } from "vitest";
import { GapDetector } from "./changes";

test.for([
  ["1.10.4.2", 0],
  ["1.100.4.2", 0],
  ["1.9.4.2", 1],
  ["1.10.4.1", 1],
] as const)(
  "a response at %s is refetched %i times if the stream starts at 1.10.4.2, whichever arrives first",
  ([token, times]) => {
    for (const responseFirst of [true, false]) {
      const [detector, onMissed] = [new GapDetector(), vi.fn()];
      const receiveResponse = (sessionToken: string) =>
        detector.recordResponse(new Headers({ "Tradepost-Session-Token": sessionToken }));
      if (responseFirst) receiveResponse(token);
      receiveResponse("1.10.4.2");
      detector.watch("1.10.4.2", onMissed);
      if (!responseFirst) receiveResponse(token);
      receiveResponse("1.10.4.2");
      expect(onMissed).toHaveBeenCalledTimes(times);
    }
  },
);
