import { expect, test } from "vitest";
import type { Item } from "../../api/types";
import { mentionedUsers, partialMention } from "./mentions";

const users = ["Ana Reis", "Ana Reis Lima", "Rui"].map((name) => ({ id: name, name }) as unknown as Item);

test.each([
  ["@Ana Reis, can you call? (@Rui)", ["Ana Reis", "Rui"]],
  ["@Ana Reis Lima", ["Ana Reis Lima"]],
  ["@Ruiz and sales@Rui.example", []],
  ["@Rui @Rui", ["Rui"]],
])("%s mentions %j", (text, want) => {
  expect(mentionedUsers(text, users)).toEqual(want);
});

test("an email address does not start a mention", () => {
  expect(["ask @", "ask @Ana R", "ana@ex", "@Ana Reis "].map(partialMention)).toEqual([
    "",
    "Ana R",
    undefined,
    undefined,
  ]);
});
