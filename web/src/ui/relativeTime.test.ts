import { i18n } from "@lingui/core";
import { expect, test } from "vitest";
import { formatRelativeTime } from "./relativeTime";

test("formats relative time in the largest unit that fits", () => {
  i18n.loadAndActivate({ locale: "en", messages: {} });
  const now = Date.parse("2026-12-21T12:00:00Z");
  expect(formatRelativeTime("2026-12-21T11:59:48Z", now)).toBe("12 seconds ago");
  expect(formatRelativeTime("2026-12-21T10:00:00Z", now)).toBe("2 hours ago");
  expect(formatRelativeTime("2026-12-20T11:00:00Z", now)).toBe("yesterday");
  expect(formatRelativeTime("2026-12-24T12:00:00Z", now)).toBe("in 3 days");
});
