import type { Entity } from "../../api/types";

const functions = [
  "has(",
  "date(",
  "size(",
  "round(",
  "contains(",
  "startsWith(",
  "endsWith(",
  "exists(",
  "all(",
  "was",
  "true",
  "false",
  "null",
];
const address = ["street", "city", "state", "postal_code", "country"];
const most = 8;

// wordAt is the name that is being typed at a place of an expression, with what leads to it.
export const wordAt = (text: string, at: number): string => /[\w.]*$/.exec(text.slice(0, at))?.[0] ?? "";

// suggestions are the names that go on with a word, as the entity and what it links to have them.
export function suggestions(word: string, entity: Entity | undefined, entities: Entity[]): string[] {
  if (!entity || word === "") return [];
  const path = word.split(".");
  const last = path.pop() ?? "";
  const before = path[0] === "was" ? path.slice(1) : path;
  const names = before.length === 0 ? own(entity, path.length === 0) : within(entity, before, entities);
  const lead = path.map((p) => `${p}.`).join("");
  return names
    .filter((n) => n !== last && n.toLowerCase().startsWith(last.toLowerCase()))
    .slice(0, most)
    .map((n) => lead + n);
}

const own = (entity: Entity, first: boolean): string[] => [
  ...entity.fields.filter((f) => !f.retired).map((f) => f.name),
  ...(first ? functions : []),
];

// within are the names behind a point: of an address, or of the record that a link leads to.
function within(entity: Entity, path: string[], entities: Entity[]): string[] {
  const field = entity.fields.find((f) => f.name === path[0]);
  if (field?.kind === "address") return path.length === 1 ? address : [];
  const target = entities.find((e) => e.name === field?.target);
  if (!target) return ["contains(", "startsWith(", "endsWith("];
  return path.length === 1 ? own(target, false) : within(target, path.slice(1), []);
}

// applied puts a suggestion in the place of the word, and says where typing goes on.
export function applied(text: string, at: number, suggestion: string): { text: string; at: number } {
  const begin = at - wordAt(text, at).length;
  return { text: text.slice(0, begin) + suggestion + text.slice(at), at: begin + suggestion.length };
}

// markAt is the line of a mistake with a mark below it; place is "line:column", both from 1.
export function markAt(text: string, place: string): string | undefined {
  const [, line, column] = /^(\d+):(\d+)$/.exec(place) ?? [];
  const wrong = text.split("\n")[Number(line) - 1];
  if (wrong === undefined) return undefined;
  const from = Math.max(0, Number(column) - 60);
  return `${wrong.slice(from, from + 80)}\n${" ".repeat(Number(column) - 1 - from)}^`;
}
