import { expect, test } from "vitest";
import { byDue, dueOf } from "./cases";

const open = (id: string, fields: Record<string, unknown>) =>
  dueOf({ id, entity: "case", token: "", status: "new", priority: "normal", created_at: "2026-01-01", ...fields });

test("cases stand in the order in which they fall due, those that wait for the customer last", () => {
  const cases = [
    open("old", {}),
    open("pressing", { priority: "urgent", created_at: "2026-02-01" }),
    open("waits", { status: "pending", responded_at: "x", resolve_by: "2026-01-01T00:00:00Z" }),
    open("solve", {
      status: "assigned",
      responded_at: "x",
      respond_by: "2026-01-02T00:00:00Z",
      resolve_by: "2026-01-05T00:00:00Z",
    }),
    open("answer", { respond_by: "2026-01-04T00:00:00Z", resolve_by: "2026-01-09T00:00:00Z" }),
  ];
  expect(cases.sort(byDue).map((c) => c.id)).toEqual(["answer", "solve", "pressing", "old", "waits"]);
});
