import { i18n } from "@lingui/core";
import { expect, test } from "vitest";
import { left } from "./Countdown";

i18n.loadAndActivate({ locale: "en", messages: {} });

test.each([
  [59, "0:59"],
  [-61, "−1:01"],
  [3_725, "1 h 02 min"],
  [90_000, "1 d 1 h"],
])("%i seconds are %s", (seconds, text) => {
  expect(left(seconds)).toBe(text);
});
