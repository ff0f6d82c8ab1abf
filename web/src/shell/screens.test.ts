import { expect, test } from "vitest";
import { screenOf } from "./screens";

test("each path has the guide of its screen", () => {
  expect(["/app", "/attention", "/app/account", "/order/new", "/order/1"].map(screenOf)).toEqual([
    "today",
    "attention",
    "list",
    "new",
    "record",
  ]);
});
