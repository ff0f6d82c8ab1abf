import { expect, test } from "vitest";
import type { User } from "../../api/people";
import type { Level, Right } from "../../api/rights";
import { effects, gains } from "./effects";

const right = (role: string, entity: string, read: Level, edit: Level, more: Partial<Right> = {}): Right => ({
  ...{ id: "", token: "", role, entity, read, edit, create: "none", delete: "none", export: "none", reveal: "none" },
  ...{ hidden: [], fixed: [], only: [], twoProofs: false },
  ...more,
});
const user = (name: string, ...roles: string[]) => ({ id: name, name, roles, active: true }) as User;
const entities = ["account", "contact", "order"].map((name) => ({ name, fields: [{ name: "phone" }] }));
const said = (before: Right[], after: Right[], ...users: User[]) =>
  effects(before, after, users, entities).map(
    (e) => `${e.users.map((u) => u.id)} ${gains(e) ? "+" : "-"} ${e.field ?? e.action} ${e.entities} ${e.from} ${e.to}`,
  );

const sales = [right("sales", "*", "territory", "none"), right("sales", "account", "territory", "team")];
const boss = right("boss", "*", "all", "all");

test("what one role takes away another one may still give", () => {
  const less = [right("sales", "*", "own", "none"), right("sales", "account", "territory", "own")];
  const people = [user("sam", "sales"), user("eva", "sales"), user("rui", "sales", "boss")];
  expect(said([...sales, boss], [...less, boss], ...people)).toEqual([
    "sam,eva - edit account team own",
    "sam,eva - read contact,order territory own",
  ]);
});

test("a right that goes leaves the one for all others, and nobody edits what he does not see", () => {
  expect(said(sales, sales.slice(0, 1), user("sam", "sales"))).toEqual(["sam - edit account team none"]);
  const blind = [right("sales", "*", "none", "all")];
  expect(said(blind, blind, user("sam", "sales"))).toEqual([]);
  expect(said([], [right("unassigned", "order", "own", "none")], user("new"))).toEqual(["new + read order none own"]);
});

test("a field that is hidden is gone for who has no other role that shows it as far", () => {
  const hides = [sales[0] as Right, right("sales", "account", "territory", "team", { hidden: ["phone"] })];
  expect(said([...sales, boss], [...hides, boss], user("sam", "sales"), user("rui", "sales", "boss"))).toEqual([
    "sam - phone account all none",
  ]);
});
