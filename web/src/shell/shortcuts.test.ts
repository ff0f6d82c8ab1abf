import { expect, test } from "vitest";
import { commandForKey } from "./shortcuts";

test("g followed by a letter opens a page, but the letter alone does not", () => {
  expect(commandForKey("g", "a")).toBe("/account");
  expect(commandForKey("", "a")).toBeUndefined();
  expect(commandForKey("", "g")).toBeUndefined();
});

test("c creates a record, but opens contacts after g", () => {
  expect(commandForKey("", "c")).toBe("new");
  expect(commandForKey("g", "c")).toBe("/contact");
});
