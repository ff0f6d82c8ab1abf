import { readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import es from "../src/api/errors/es.json";
import fr from "../src/api/errors/fr.json";
import sk from "../src/api/errors/sk.json";
import { newTranslator, placeholder } from "../src/api/errors/translate";

const labels: Record<string, string> = { account: "Compte", name: "Nom", email: "E-mail" };
const translate = newTranslator(fr, (name) => labels[name]);

// goSource returns the code in the directories, without tests and documentation, and with wrapped strings joined.
const goSource = (...dirs: string[]) =>
  dirs
    .flatMap((dir) => readdirSync(`../${dir}`, { recursive: true }).map((file) => `../${dir}/${file}`))
    .filter((file) => /(?<!_test)\.go$/.test(file))
    .map((file) => readFileSync(file, "utf8").replace(/^\s*\/\/.*|doc:".*|"\s*\+\s*"/gm, ""))
    .join("\n");

test.each([
  ['email: "a; b: c" is not an email address', 'E-mail: "a; b: c" n’est pas une adresse e-mail'],
  [
    'column 3 (Date de naissance): "31/02" is not a date; write it as 2026-11-21',
    'Date de naissance: "31/02" n’est pas une date; écrivez par exemple 2026-11-21',
  ],
  [
    'more than one account has the name "name"',
    'plusieurs fiches « Compte » ont la valeur "name" dans le champ « Nom »',
  ],
  ["this clause is unknown; ask an administrator", undefined],
])("translates %s", (message, want) => {
  expect(translate(message)).toBe(want);
});

test("every language has every clause, with the same placeholders", () => {
  const placeholders = (text: string) => [...new Set(text.match(placeholder))].sort().join();
  for (const catalog of [fr, es, sk]) {
    expect(Object.keys(catalog)).toEqual(Object.keys(fr));
    expect(Object.entries(catalog).filter(([id, text]) => !text || placeholders(id) !== placeholders(text))).toEqual(
      [],
    );
  }
});

test("the server still uses every translated clause", { timeout: 60_000 }, () => {
  const strings = goSource("app", "crm", "internal/fieldcrypt", "internal/mail", "server/secondcopy", "store")
    .match(/["`].*["`]/g)
    ?.join("\n")
    .replaceAll("%%", "%");
  const isUsed = (clause: string) => clause.split(/"?\{\w+\}"?|, /).every((part) => strings?.includes(part.trim()));
  expect(Object.keys(fr).filter((clause) => !isUsed(clause))).toEqual([]);
});

test("every sales error that gives advice is translated", () => {
  const strings = goSource("crm/derive", "crm/invariant", "crm/sales", "app/sales").match(/"(?:[^"\\\n]|\\.)*"/g) ?? [];
  const messages = strings
    .filter((s) => /\w; \w/.test(s))
    .map((s) =>
      s
        .slice(1, -1)
        .replace(/%(\[\d\])?[a-z]|^(?= )|(?<= )$/g, "X")
        .replaceAll("%%", "%"),
    );
  expect(messages.length).toBeGreaterThan(20);
  expect(messages.filter((message) => !translate(message))).toEqual([]);
});

test("every alert about a site manager's change is translated", () => {
  const formats = goSource("crm/access").match(/(?<=\breport\(")[^"]+/g) ?? [];
  expect(formats.length).toBeGreaterThan(3);
  for (const format of formats) {
    expect(translate(format.replaceAll("%s", "ana@example.com (lisbon)")), format).toMatch(/^ana\S+ \(lisbon\) a /);
  }
});
