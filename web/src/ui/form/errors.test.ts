import { i18n } from "@lingui/core";
import { expect, onTestFinished, test } from "vitest";
import { Problem } from "../../api/client";
import { loadErrorTexts } from "../../api/errorText";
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

test("an error next to a field is in the user's language, and keeps a detail without a translation", async () => {
  i18n.loadAndActivate({ locale: "fr", messages: {} });
  await loadErrorTexts();
  onTestFinished(() => i18n.loadAndActivate({ locale: "en", messages: {} }));
  const shown = (code: string, detail: string) => serverErrors(entity, new Problem(400, code, detail, "at")).at;
  expect(shown("required", "the field must not be empty")).toBe("ce champ est obligatoire");
  expect(shown("required", "at: the field must not be empty")).toBe("ce champ est obligatoire");
  expect(shown("invalid", "no such day")).toContain("no such day");
});
