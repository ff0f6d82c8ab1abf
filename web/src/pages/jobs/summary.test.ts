import { i18n } from "@lingui/core";
import { expect, test } from "vitest";
import type { QueuedJob } from "../../api/queue";
import { currentError, progressText } from "./summary";

test("progress has a unit", () => {
  i18n.loadAndActivate({ locale: "en", messages: {} });
  expect(progressText("import", { done: 5, total: 5 })).toBe("Rows: 5 of 5");
  expect(progressText("workflow_scan", { done: 7 })).toBe("Records: 7");
});

test.for([
  ["failed", "503", "503"],
  ["canceled", "503", undefined],
  ["waiting", "canceled", undefined],
])("the error of a %s job after the result %s", ([state, error, want]) => {
  expect(currentError({ state, attempts: [{ error }] } as QueuedJob)).toBe(want);
});
