import { i18n } from "@lingui/core";
import { beforeAll, expect, test } from "vitest";
import type { AuditEvent } from "../../api/audit";
import type { Entity } from "../../api/types";
import { describeEvent } from "./describeEvent";

beforeAll(() => i18n.loadAndActivate({ locale: "en", messages: {} }));

const entities = [
  { name: "contact", plural: "Contacts", fields: [{ name: "national_id", label: "National id" }] },
] as Entity[];
const phrase = (event: Partial<AuditEvent>) =>
  describeEvent({ number: 1, time: "", entity: "contact", ...event } as AuditEvent, entities);
const ana = [{ id: "7", title: "Ana Silva" }];

test("describes an audit event in words", () => {
  expect(phrase({ kind: "read", action: "list", count: 120 })).toBe("viewed Contacts (120)");
  expect(phrase({ kind: "read", action: "open", count: 1, records: ana })).toBe("opened Ana Silva");
  expect(phrase({ kind: "edit", action: "contact.patch", count: 1, records: ana })).toBe("changed Ana Silva");
  expect(phrase({ kind: "reveal", action: "reveal.national_id", records: ana })).toBe(
    "revealed National id of Ana Silva",
  );
  expect(phrase({ kind: "session", action: "session" })).toBe("signed in");
});
