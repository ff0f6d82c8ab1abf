import { expect, onTestFinished, test, vi } from "vitest";
import { fetchPage, get } from "./client";

test("a connection lost in the middle of a response is reported as unreachable", async () => {
  const body = new ReadableStream({ pull: (stream) => stream.error(new TypeError("network error")) });
  vi.stubGlobal("fetch", async () => new Response(body));
  onTestFinished(() => void vi.unstubAllGlobals());
  await expect(get("account")).rejects.toMatchObject({ code: "unreachable" });
});

test("a page that the server ends early is filled to its limit", async () => {
  vi.stubGlobal("fetch", async (url: string) => {
    const params = new URL(url, "http://localhost").searchParams;
    const start = Number(params.get("cursor")) + Number(params.get("offset"));
    const items = [start, start + 1].slice(0, Number(params.get("limit")));
    return Response.json({ items, next: String(start + items.length) });
  });
  onTestFinished(() => void vi.unstubAllGlobals());
  expect(await fetchPage("activity", { offset: 10, limit: 5 })).toEqual({ items: [10, 11, 12, 13, 14], next: "15" });
});
