import { i18n } from "@lingui/core";
import { expect, test } from "vitest";
import type { Privilege } from "../api/currentUser";
import type { Entity } from "../api/types";
import { destinations } from "./destinations";
import { filterByQuery } from "./matching";

i18n.loadAndActivate({ locale: "en", messages: {} });

const entities = [
  { id: 16, name: "account", plural: "Accounts", fields: [] },
  { id: 17, name: "lead", plural: "Leads", fields: [{ name: "status" }] },
] as Entity[];
const search = (query: string, privileges: Privilege[] = ["administer", "audit"], canImport = true) =>
  filterByQuery(destinations(entities, privileges, canImport), query);

test.each([
  ["settings", "/admin"],
  ["audit log", "/admin/audit"],
  ["api key", "/admin/tokens"],
  ["currency", "/admin/company"],
  ["smtp", "/admin/email"],
  ["mail server", "/admin/email"],
  ["logo", "/admin/company"],
  ["time zone", "/admin/company"],
  ["users", "/admin/users"],
  ["roles", "/admin/roles"],
  ["permissions", "/admin/roles"],
  ["pipelines", "/admin/pipelines"],
  ["custom fields", "/admin/entities"],
  ["import", "/import"],
  ["hubspot", "/import"],
  ["export", "/admin/export"],
  ["companies", "/account"],
  ["uncontacted", "/lead"],
])("the first result for %s is %s", (query, to) => {
  expect(search(query)[0]?.to).toBe(to);
});

test("trash finds the recycle bin of each list", () => {
  expect(search("trash").map((d) => d.recycleBin)).toEqual(["account", "lead"]);
  expect(search("trash leads").map((d) => d.recycleBin)).toEqual(["lead"]);
});

test("label matches rank above keyword matches", () => {
  expect(search("accounts").map((d) => d.label)).toEqual([
    "Accounts",
    "Accounts: Recently added",
    "Recycle bin: Accounts",
    "API keys",
  ]);
});

test("pages that need a privilege are hidden from users without it", () => {
  expect(search("settings", []).map((d) => d.to)).toEqual(["/admin"]);
  expect(search("audit log", ["administer"])).toEqual([]);
});

test("import is hidden from users without the import permission", () => {
  expect(search("import", [], false).map((d) => d.to)).not.toContain("/import");
});
