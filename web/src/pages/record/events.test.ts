import { expect, test } from "vitest";
import type { Item } from "../../api/types";
import { eventsOf } from "./events";

const item = (id: string, fields: object) => ({ id, entity: "", etag: "", ...fields }) as Item;
const section = <T>(...items: T[]) => ({ items, more: 0 });

test("merges all channels into one timeline, newest first", () => {
  const order = { record: item("o", { order_date: "2026-03-02" }), days_late: 0, lines: [], shipments: [] };
  const events = eventsOf({
    activities: section(item("a", { at: "2026-03-01T10:00:00Z" }), item("b", { at: "2026-03-03T10:00:00Z" })),
    cases: section(item("c", { created_at: "2026-03-02T08:00:00Z" })),
    orders: section(order),
    feedback: section(item("f", {})),
  });
  expect(events.map((e) => e.item.id)).toEqual(["b", "c", "o", "a"]);
});
