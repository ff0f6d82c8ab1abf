import { expect, test } from "vitest";
import type { Entity, Field } from "../../api/types";
import { applySuggestion, errorMarker, suggestionsFor, wordAt } from "./completion";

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
])("completes %s to %j", (word, want) => expect(suggestionsFor(word, machine, [account, machine])).toEqual(want));

test("a suggestion replaces the typed word", () => {
  const text = 'has(acc) && name != ""';
  expect(wordAt(text, 7)).toBe("acc");
  expect(applySuggestion(text, 7, "account")).toEqual({ text: 'has(account) && name != ""', at: 11 });
});

test("puts a caret under the error", () => {
  expect(errorMarker("a == 1 &&\nb ==", "2:3")).toBe("b ==\n  ^");
  expect(errorMarker("a", "expression")).toBeUndefined();
});
