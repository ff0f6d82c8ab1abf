import { i18n } from "@lingui/core";
import { expect, test } from "vitest";
import { type Group, parseFilter } from "./filter";
import { phraseOf } from "./phrase";

i18n.loadAndActivate({ locale: "en", messages: {} });

test("a nested filter reads as one phrase", () => {
  const filter = parseFilter('a != "x" || b == "y" && c in ["x", "y"]', () => "choice") as Group;
  const terms = phraseOf(filter).map((t) => (typeof t === "string" ? t : `${t.field} ${t.operator} ${t.value}`));
  expect(terms.join("")).toBe("a != x or (b == y and c in x,y)");
});
