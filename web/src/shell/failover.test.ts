import { expect, test } from "vitest";
import { alternativeNode, type Endpoint } from "./failover";

const current = { node: 4, site: "lisbon", url: "https://lisbon" };
const withoutUrl = { node: 5, site: "porto" };
const master = { node: 1, site: "hq", url: "https://hq" };
const discovery = (...nodes: Endpoint[]) => ({ node: 4, site: "lisbon", nodes });

test("suggests another node only if it ranks higher or the current node is unreachable", () => {
  expect(alternativeNode(discovery(current, master), false)).toBeUndefined();
  expect(alternativeNode(discovery(withoutUrl, current, master), false)).toBeUndefined();
  expect(alternativeNode(discovery(current, withoutUrl, master), true)).toBe(master);
  expect(alternativeNode(discovery(master, current), false)).toBe(master);
  expect(alternativeNode(discovery(master), false)).toBe(master);
  expect(alternativeNode(discovery(current, withoutUrl), true)).toBeUndefined();
  expect(alternativeNode(undefined, true)).toBeUndefined();
});
