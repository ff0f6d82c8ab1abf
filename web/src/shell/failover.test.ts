import { expect, test } from "vitest";
import { alternativeUrls, type Endpoint } from "./failover";

const current = { node: 4, site: "lisbon", url: "https://lisbon" };
const withoutUrl = { node: 5, site: "porto" };
const master = { node: 1, site: "hq", url: "https://hq" };
const discovery = (...nodes: Endpoint[]) => ({ node: 4, site: "lisbon", nodes });

test("suggests another node only if it ranks higher or the current node is unreachable", () => {
  expect(alternativeUrls(discovery(current, master), false)).toEqual([]);
  expect(alternativeUrls(discovery(withoutUrl, current, master), false)).toEqual([]);
  expect(alternativeUrls(discovery(current, withoutUrl, master), true)).toEqual([master.url]);
  expect(alternativeUrls(discovery(master, current), false)).toEqual([master.url]);
  expect(alternativeUrls(discovery(master), false)).toEqual([master.url]);
  expect(alternativeUrls(discovery(current, withoutUrl), true)).toEqual([]);
  expect(alternativeUrls(undefined, true)).toEqual([]);
});

test("suggests each URL once, and never that of the current node", () => {
  const others = ["lisbon", "a", "a", "b", "c", "d"].map((host) => ({ ...master, url: `https://${host}` }));
  expect(alternativeUrls(discovery(current, ...others), true)).toEqual(["https://a", "https://b", "https://c"]);
});
