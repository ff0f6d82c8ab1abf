import { i18n } from "@lingui/core";
import { expect, test } from "vitest";
import type { Item } from "../../api/types";
import { authorOf } from "./conversation";

i18n.loadAndActivate({ locale: "en", messages: {} });

test.for([
  [{ kind: "call" }, "Ann"],
  [{ kind: "web_form" }, "Web form, unverified"],
  [{ kind: "web_form", sender: "ann@acme.test" }, "Web form, unverified"],
] as const)("the author of %o is %s", ([fields, want]) => {
  expect(authorOf({ direction: "in", contact: { title: "Ann" }, ...fields } as unknown as Item)).toBe(want);
});
