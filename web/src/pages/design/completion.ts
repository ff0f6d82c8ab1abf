import type { Entity } from "../../api/types";

const functionsAndKeywords = [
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
const addressParts = ["street", "city", "state", "postal_code", "country"];
const maxSuggestions = 8;

// wordAt returns the dotted name that ends at the given offset.
export const wordAt = (text: string, at: number): string => /[\w.]*$/.exec(text.slice(0, at))?.[0] ?? "";

// suggestionsFor returns completions for a partly typed word: the entity's fields, the fields of linked
// entities, functions and keywords.
export function suggestionsFor(word: string, entity: Entity | undefined, entities: Entity[]): string[] {
  if (!entity || word === "") return [];
  const path = word.split(".");
  const partialName = path.pop() ?? "";
  const parents = path[0] === "was" ? path.slice(1) : path;
  const names = parents.length === 0 ? topLevelNames(entity, path.length === 0) : membersOf(entity, parents, entities);
  const prefix = path.map((p) => `${p}.`).join("");
  return names
    .filter((n) => n !== partialName && n.toLowerCase().startsWith(partialName.toLowerCase()))
    .slice(0, maxSuggestions)
    .map((n) => prefix + n);
}

const topLevelNames = (entity: Entity, includeFunctions: boolean): string[] => [
  ...entity.fields.filter((f) => !f.retired).map((f) => f.name),
  ...(includeFunctions ? functionsAndKeywords : []),
];

// membersOf returns the names that can follow a dot: address parts, fields of a linked record, or string
// methods.
function membersOf(entity: Entity, path: string[], entities: Entity[]): string[] {
  const field = entity.fields.find((f) => f.name === path[0]);
  if (field?.kind === "address") return path.length === 1 ? addressParts : [];
  const target = entities.find((e) => e.name === field?.target);
  if (!target) return ["contains(", "startsWith(", "endsWith("];
  return path.length === 1 ? topLevelNames(target, false) : membersOf(target, path.slice(1), []);
}

// applySuggestion replaces the current word with a suggestion and returns the new text and caret offset.
export function applySuggestion(text: string, at: number, suggestion: string): { text: string; at: number } {
  const start = at - wordAt(text, at).length;
  return { text: text.slice(0, start) + suggestion + text.slice(at), at: start + suggestion.length };
}

// errorMarker returns the line of an error with a caret under it. position is "line:column", both 1-based.
export function errorMarker(text: string, position: string): string | undefined {
  const [, line, column] = /^(\d+):(\d+)$/.exec(position) ?? [];
  const source = text.split("\n")[Number(line) - 1];
  if (source === undefined) return undefined;
  const from = Math.max(0, Number(column) - 60);
  return `${source.slice(from, from + 80)}\n${" ".repeat(Number(column) - 1 - from)}^`;
}
