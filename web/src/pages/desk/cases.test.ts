import { expect, test } from "vitest";
import { compareByDueDate, toOpenCase } from "./cases";

const openCase = (id: string, fields: Record<string, unknown>) =>
  toOpenCase({ id, entity: "case", etag: "", status: "new", priority: "normal", created_at: "2026-01-01", ...fields });

test("sorts cases by due date, with those waiting on the customer last", () => {
  const cases = [
    openCase("old", {}),
    openCase("pressing", { priority: "urgent", created_at: "2026-02-01" }),
    openCase("waits", { status: "pending", responded_at: "x", resolve_by: "2026-01-01T00:00:00Z" }),
    openCase("resolve", {
      status: "assigned",
      responded_at: "x",
      respond_by: "2026-01-02T00:00:00Z",
      resolve_by: "2026-01-05T00:00:00Z",
    }),
    openCase("respond", { respond_by: "2026-01-04T00:00:00Z", resolve_by: "2026-01-09T00:00:00Z" }),
  ];
  expect(cases.sort(compareByDueDate(["normal", "urgent"])).map((c) => c.id)).toEqual([
    "respond",
    "resolve",
    "pressing",
    "old",
    "waits",
  ]);
});
