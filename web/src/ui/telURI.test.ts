import { expect, test } from "vitest";
import { telURI } from "./telURI";

test.each([
  ["+1 (415) 555-0142 x12", "tel:+14155550142;ext=12"],
  ["+49 30 901820 (2nd floor)", "tel:+4930901820"],
  ["Mobile: +49 171 1234567", "tel:+491711234567"],
  ["(171) 555-7788", "tel:1715557788"],
])("telURI(%s)", (text, want) => expect(telURI(text)).toBe(want));
