import { expect, onTestFinished, test, vi } from "vitest";
import { get } from "./client";

test("a node that goes away in the middle of an answer is away", async () => {
  const body = new ReadableStream({ pull: (stream) => stream.error(new TypeError("network error")) });
  vi.stubGlobal("fetch", async () => new Response(body));
  onTestFinished(() => void vi.unstubAllGlobals());
  await expect(get("account")).rejects.toMatchObject({ code: "unreachable" });
});
