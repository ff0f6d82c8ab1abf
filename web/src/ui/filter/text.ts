import type { Entity } from "../../api/types";

// quoted writes a text as the language of filters reads it.
export const quoted = (text: string) =>
  `"${text.replace(/[\\"\n\r]/g, (c) => ({ "\\": "\\\\", '"': '\\"', "\n": "\\n", "\r": "\\u000d" })[c] as string)}"`;

// all joins filters that must all hold.
export function all(...filters: string[]): string {
  const given = filters.filter((f) => f.trim() !== "");
  return given.length < 2 ? (given[0] ?? "") : given.map((f) => `(${f})`).join(" && ");
}

const texts = ["text", "phone", "url", "email"];

// finding is the filter for records of which each word stands somewhere in what names or reaches them.
export function finding(entity: Entity, words: string): string {
  const own = entity.fields.filter((f) => !f.retired && texts.includes(f.kind));
  const asked = own.filter((f) => f.search && f.name !== "description").map((f) => f.name);
  const names = asked.length > 0 ? asked : own.filter((f) => entity.title.includes(f.name)).map((f) => f.name);
  if (names.length === 0) return "";
  return all(
    ...words
      .split(/\s+/)
      .filter(Boolean)
      .map((word) => names.map((name) => `${name}.contains(${quoted(word)})`).join(" || ")),
  );
}
