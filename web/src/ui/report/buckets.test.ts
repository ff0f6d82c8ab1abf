import { i18n } from "@lingui/core";
import { expect, test } from "vitest";
import { bucketLabel, nextBucket } from "./buckets";

test("a fiscal period is named after the years that it spans", () => {
  i18n.loadAndActivate({ locale: "en", messages: {} });
  expect(bucketLabel("fiscal_year", "2026-04-01", 4)).toBe("FY2026/27");
  expect(bucketLabel("fiscal_quarter", "2027-01-01", 4)).toBe("FY2026/27 Q4");
  expect(bucketLabel("fiscal_quarter", "2026-07-01", 1)).toBe("FY2026 Q3");
  expect(nextBucket("fiscal_quarter", "2026-11-01")).toBe("2027-02-01");
});
