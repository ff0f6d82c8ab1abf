import { i18n } from "@lingui/core";
import { beforeAll, expect, test } from "vitest";
import type { Deed } from "../../api/audit";
import type { Entity } from "../../api/types";
import { sentence } from "./sentence";

beforeAll(() => i18n.loadAndActivate({ locale: "en", messages: {} }));

const entities = [
  { name: "contact", plural: "Contacts", fields: [{ name: "national_id", label: "National id" }] },
] as Entity[];
const said = (deed: Partial<Deed>) => sentence({ number: 1, time: "", entity: "contact", ...deed } as Deed, entities);
const ana = [{ id: "7", title: "Ana Silva" }];

test("what somebody did is a sentence, not a code", () => {
  expect(said({ kind: "look", action: "list", count: 120 })).toBe("saw Contacts (120)");
  expect(said({ kind: "look", action: "open", count: 1, records: ana })).toBe("opened Ana Silva");
  expect(said({ kind: "edit", action: "contact.patch", count: 1, records: ana })).toBe("changed Ana Silva");
  expect(said({ kind: "reveal", action: "reveal.national_id", records: ana })).toBe(
    "revealed National id of Ana Silva",
  );
  expect(said({ kind: "session", action: "session" })).toBe("signed in");
});
