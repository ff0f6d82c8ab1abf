import { expect, expectTypeOf, test, vi } from "vitest";
import { api, fetchPage, ifMatch } from "./client";
import { getReauthPrompt, markSignedIn } from "./reauth";
import type { Item } from "./types";

vi.stubGlobal("location", new URL("http://localhost"));

test("a connection lost in the middle of a response is reported as unreachable", async () => {
  const body = new ReadableStream({ pull: (stream) => stream.error(new TypeError("network error")) });
  vi.stubGlobal("fetch", async () => new Response(body));
  await expect(api.get("/{entity}", { path: { entity: "account" } })).rejects.toMatchObject({ code: "unreachable" });
});

test("a page that the server ends early is filled to its limit", async () => {
  vi.stubGlobal("fetch", async ({ url }: Request) => {
    const params = new URL(url).searchParams;
    const start = Number(params.get("cursor")) + Number(params.get("offset"));
    const items = [start, start + 1].slice(0, Number(params.get("limit")));
    return Response.json({ items, next: String(start + items.length) });
  });
  expect(await fetchPage("activity", { offset: 10, limit: 5 })).toEqual({ items: [10, 11, 12, 13, 14], next: "15" });
});

// stubNode answers with the given responses, and returns the requests that it receives.
function stubNode(...responses: Response[]) {
  const requests: Request[] = [];
  vi.stubGlobal("fetch", async (request: Request) => responses[requests.push(request) - 1]);
  return requests;
}

const problem = (status: number, code: string, item = "") => Response.json({ code, detail: "", item }, { status });

test.each([
  [401, "unauthorized", "ended"],
  [403, "step_up_required", "stepUp"],
])("an edit refused with %i is sent again after authentication", async (status, code, reason) => {
  markSignedIn();
  const requests = stubNode(problem(status, code), Response.json({ seq: 7 }));
  const saved = api.patch("/{entity}/{id}", {
    path: { entity: "lead", id: "a/b" },
    header: ifMatch("v1"),
    body: { name: "Ana" },
  });
  await expect.poll(getReauthPrompt).toMatchObject({ reason });
  getReauthPrompt()?.finish(true);
  expect(await saved).toEqual({ seq: 7 });
  expect(requests[1]?.url).toBe("http://localhost/api/v1/lead/a%2Fb");
  expect(requests[1]?.headers.get("If-Match")).toBe('"v1"');
  expect(await requests[1]?.json()).toEqual({ name: "Ana" });
});

test("a refused session is an error, and a restarting node is unreachable", async () => {
  stubNode(problem(401, "unauthorized"), problem(503, "node_restarting"));
  await expect(api.get("/session")).rejects.toMatchObject({ status: 401 });
  await expect(api.get("/session")).rejects.toMatchObject({ code: "unreachable" });
});

test("a request is sent again without a time zone that the node refuses", async () => {
  const requests = stubNode(problem(400, "invalid", "Tradepost-Time-Zone"), Response.json({}));
  await api.get("/status");
  expect(requests.map((r) => r.headers.has("Tradepost-Time-Zone"))).toEqual([true, false]);
});

// tsc checks this test.
test("requests and results have the types of the API description", () => {
  expectTypeOf(() =>
    api.get("/{entity}/{id}", { path: { entity: "lead", id: "1" } }),
  ).returns.resolves.toEqualTypeOf<Item>();
  expectTypeOf(() => [
    // @ts-expect-error: unknown path
    api.get("/nothing"),
    // @ts-expect-error: missing path parameter
    api.get("/{entity}"),
    // @ts-expect-error: unknown query parameter
    api.get("/search", { query: { q: "a", size: 1 } }),
    // @ts-expect-error: wrong type in the body
    api.post("/undo", { body: { node: "1", seq: 1 } }),
  ]).toBeFunction();
});
