import { expect, test } from "vitest";
import { screenOf } from "./screens";

test("maps each path to its help screen", () => {
  expect(["/app", "/reviews", "/app/account", "/order/new", "/order/1", "/admin/break-glass"].map(screenOf)).toEqual([
    "home",
    "reviews",
    "list",
    "new",
    "record",
    "break-glass",
  ]);
});
