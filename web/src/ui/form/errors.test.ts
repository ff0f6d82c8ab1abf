import { expect, test } from "vitest";
import { Problem } from "../../api/client";
import type { Entity } from "../../api/types";
import { serverErrors } from "./errors";

const entity = { fields: [{ id: 16, name: "at", label: "At", kind: "instant" }] } as Entity;

test.each([
  ["at", "no date", { at: "no date" }],
  ["fields.at", "no date", { at: "no date" }],
  ["", "at: the field must not be empty", { at: "the field must not be empty" }],
  ["order", "a rule forbids it", { "": "a rule forbids it (invalid)" }],
])("maps a server error for item '%s' to field errors", (item, detail, want) => {
  expect(serverErrors(entity, new Problem(400, "invalid", detail, item))).toEqual(want);
});
