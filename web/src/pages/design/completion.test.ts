import { expect, test } from "vitest";
import type { Entity, Field } from "../../api/types";
import { applied, markAt, suggestions, wordAt } from "./completion";

const field = (name: string, more: Partial<Field> = {}) =>
  ({ id: 16, name, label: name, kind: "text", ...more }) as Field;
const entity = (name: string, fields: Field[]) => ({ name, fields }) as Entity;
const account = entity("account", [field("name"), field("billing_address", { kind: "address" })]);
const machine = entity("machine", [field("name"), field("account", { kind: "link", target: "account" })]);

test.each([
  ["na", ["name"]],
  ["account.bi", ["account.billing_address"]],
  ["account.billing_address.c", ["account.billing_address.city", "account.billing_address.country"]],
  ["was.na", ["was.name"]],
  ["name.st", ["name.startsWith("]],
  ["nothing", []],
])("%s goes on with %j", (word, want) => expect(suggestions(word, machine, [account, machine])).toEqual(want));

test("a suggestion takes the place of what was typed", () => {
  const text = 'has(acc) && name != ""';
  expect(wordAt(text, 7)).toBe("acc");
  expect(applied(text, 7, "account")).toEqual({ text: 'has(account) && name != ""', at: 11 });
});

test("a mark stands below the mistake", () => {
  expect(markAt("a == 1 &&\nb ==", "2:3")).toBe("b ==\n  ^");
  expect(markAt("a", "expression")).toBeUndefined();
});
