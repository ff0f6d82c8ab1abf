import { i18n } from "@lingui/core";
import { expect, test } from "vitest";
import { formatRemaining } from "./Countdown";

i18n.loadAndActivate({ locale: "en", messages: {} });

test.each([
  [59, "0:59"],
  [-61, "−1:01"],
  [3_725, "1 h 02 min"],
  [90_000, "1 d 1 h"],
])("formats %i seconds as %s", (seconds, text) => {
  expect(formatRemaining(seconds)).toBe(text);
});
