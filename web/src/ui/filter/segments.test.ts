import { i18n } from "@lingui/core";
import { expect, test } from "vitest";
import type { Api } from "../../api/types";
import { segmentLabel } from "./segments";

i18n.loadAndActivate({ locale: "en", messages: {} });

const traits = [
  { input: "@monetary", level: 2 },
  { input: "@frequency", level: -1 },
];
const segments = [
  { model: "other", name: "Cluster 1" },
  { model: "other", name: "Cluster 2" },
  { model: "customer-types", name: "Cluster 1", traits },
] as Api["Segment"][];

test.each([
  ["rfm/Lost", "Lost customers (Buying behavior)"],
  ["customer-types/Cluster 1", "Very high revenue, few orders (Customer types)"],
  ["Cluster 2", "Typical customers (2)"],
  ["Cluster 3", "Unavailable segment"],
])("%s is shown as %s", (name, want) => {
  expect(segmentLabel(name, segments, [])).toBe(want);
});
