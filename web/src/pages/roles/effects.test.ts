import { expect, test } from "vitest";
import type { AccessLevel, Permission } from "../../api/permissions";
import type { User } from "../../api/users";
import { computeEffects, isGain } from "./effects";

const permission = (
  role: string,
  entity: string,
  read: AccessLevel,
  edit: AccessLevel,
  overrides: Partial<Permission> = {},
): Permission => ({
  ...{ id: "", etag: "", role, entity, read, edit, create: "none", delete: "none", export: "none", reveal: "none" },
  import: "none",
  ...{ hidden: [], fixed: [], only: [], requireMfa: false },
  ...overrides,
});
const user = (name: string, ...roles: string[]) => ({ id: name, name, roles, active: true }) as User;
const entities = ["account", "contact", "order"].map((name) => ({
  name,
  scope: "territory",
  fields: [{ name: "phone" }],
}));
const summarize = (before: Permission[], after: Permission[], ...users: User[]) =>
  computeEffects(before, after, users, entities).map(
    (e) =>
      `${e.users.map((u) => u.id)} ${isGain(e) ? "+" : "-"} ${e.field ?? e.action} ${e.entities} ${e.from} ${e.to}`,
  );

const sales = [permission("sales", "*", "territory", "none"), permission("sales", "account", "territory", "team")];
const boss = permission("boss", "*", "all", "all");

test("a user keeps access that another role still grants", () => {
  const reduced = [permission("sales", "*", "own", "none"), permission("sales", "account", "territory", "own")];
  const people = [user("sam", "sales"), user("eva", "sales"), user("rui", "sales", "boss")];
  expect(summarize([...sales, boss], [...reduced, boss], ...people)).toEqual([
    "sam,eva - edit account team own",
    "sam,eva - read contact,order territory own",
  ]);
});

test("a removed permission falls back to the default, and editing requires read access", () => {
  expect(summarize(sales, sales.slice(0, 1), user("sam", "sales"))).toEqual(["sam - edit account team none"]);
  const editWithoutRead = [permission("sales", "*", "none", "all")];
  expect(summarize(editWithoutRead, editWithoutRead, user("sam", "sales"))).toEqual([]);
  expect(summarize([], sales, user("new"))).toEqual([]);
});

test("the default permission lets a role read settings, but not change them", () => {
  const settings = [{ name: "pipeline", scope: "company", fields: [] }];
  expect(computeEffects([], [boss], [user("rui", "boss")], settings).map((e) => e.action)).toEqual(["read"]);
});

test("a hidden field stays visible if another role shows it at the highest read level", () => {
  const withHiddenPhone = [
    sales[0] as Permission,
    permission("sales", "account", "territory", "team", { hidden: ["phone"] }),
  ];
  expect(
    summarize([...sales, boss], [...withHiddenPhone, boss], user("sam", "sales"), user("rui", "sales", "boss")),
  ).toEqual(["sam - phone account all none"]);
});
