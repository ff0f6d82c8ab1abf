import { i18n } from "@lingui/core";
import { expect, test } from "vitest";
import { describeDetail } from "./labels";

i18n.loadAndActivate({ locale: "en", messages: {} });

test.each([
  ['layout: {"list":["name"]}', "Layout"],
  ["required: true", "Required: Yes"],
  ["label: Note: internal", "Label: Note: internal"],
])("the detail %s is shown as %s", (detail, text) => expect(describeDetail(detail)).toBe(text));
