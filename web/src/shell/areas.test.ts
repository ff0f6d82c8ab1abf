import { expect, test } from "vitest";
import type { Entity } from "../api/types";
import { firstCustomId, groupByArea } from "./areas";

const entity = (name: string, id: number, overrides: Partial<Entity> = {}) => ({ name, id, ...overrides }) as Entity;

test("built-in entities are grouped by area, and custom entities have their own", () => {
  const result = groupByArea([
    entity("order", 19),
    entity("account", 16),
    entity("machine", firstCustomId),
    entity("part", firstCustomId + 1, { owned: true }),
    entity("order_line", 20, { owned: true }),
  ]);
  expect(result.map((a) => [a.name, a.entities.map((e) => e.name)])).toEqual([
    ["customers", ["account"]],
    ["sales", ["order"]],
    ["custom", ["machine"]],
  ]);
});
