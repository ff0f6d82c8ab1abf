import { expect, test } from "vitest";
import type { Item } from "../../api/types";
import { isAuthoredBy, isAutomatic } from "./author";

test.for([
  [{ created_by: "ana@example.com" }, true, false],
  [{ created_by: "Old@example.com" }, true, false],
  [{ created_by: "bea@example.com", owner: "ana" }, false, false],
  [{ created_by: "workflow:offer", owner: "ana" }, true, false],
  [{ created_by: "workflow:offer", owner: { id: "ana" } }, true, false],
  [{ created_by: "workflow:offer", owner: "bea" }, false, false],
  [{ created_by: "workflow:offer" }, false, true],
] as const)("%o: by Ana: %s, automatic: %s", ([fields, authored, automatic]) => {
  const message = fields as unknown as Item;
  const ana = { id: "ana", former_emails: ["old@example.com"] } as unknown as Item;
  expect([isAuthoredBy(message, "ana@example.com", ana), isAutomatic(message)]).toEqual([authored, automatic]);
});
