import { expect, onTestFinished, test, vi } from "vitest";
import { get } from "./client";

test("a connection lost in the middle of a response is reported as unreachable", async () => {
  const body = new ReadableStream({ pull: (stream) => stream.error(new TypeError("network error")) });
  vi.stubGlobal("fetch", async () => new Response(body));
  onTestFinished(() => void vi.unstubAllGlobals());
  await expect(get("account")).rejects.toMatchObject({ code: "unreachable" });
});
