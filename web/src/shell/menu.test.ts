import { i18n } from "@lingui/core";
import { expect, test } from "vitest";
import type { Entity } from "../api/types";
import { firstCustomId, menuFor } from "./menu";

i18n.loadAndActivate({ locale: "en", messages: {} });

const entities = [
  ...["account", "invoice", "case", "order_line"].map((name, i) => ({ name, id: 16 + i })),
  { name: "machine", id: firstCustomId },
  { name: "part", id: firstCustomId + 1, owned: true },
] as Entity[];

test.each([
  [["billing"], "/invoice /account /machine", "Customer service: /desk /case, Reporting: /reports /fleet"],
  [["billing", "service"], "/invoice /account /desk /case /machine", "Reporting: /reports /fleet"],
  [["intern"], "/account /invoice /desk /machine", "Customer service: /case, Reporting: /reports /fleet"],
])("the menu of %j has its own pages first, and every other page under More", (roles, wantMain, wantMore) => {
  const { main, more } = menuFor(roles, entities);
  const paths = (items: typeof main) => items.map((item) => item.to).join(" ");
  expect(paths(main)).toBe(wantMain);
  expect(more.map((group) => `${group.title}: ${paths(group.items)}`).join(", ")).toBe(wantMore);
});
