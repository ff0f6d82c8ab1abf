// Server messages are English text. Many are stored, in the outcomes of edits, review items and import jobs, and are
// read later by users of any language, so the app translates them for display. A message consists of clauses, separated
// by "; " or ": ". A catalog maps each English clause to its translation. In a clause, {a}, {b} and so on stand for data,
// and {term} and {term2} for a name from the schema or for another entry of the catalog.

export type Catalog = Record<string, string>;

// A Translator returns undefined if it does not know every clause of the message.
export type Translator = (message: string) => string | undefined;

export const placeholder = /\{(\w+)\}/g;

// stripCliHints removes command-line hints and column numbers from a server message.
export const stripCliHints = (message: string) =>
  message
    .replace(/^left out: /, "")
    .replace(/ \(tradepost [^)]*\)/g, "")
    .replace(/ \(map one with .*\)$/, "")
    .replace(/column \d+ \((.*?)\): /g, "$1: ")
    .split("; ")
    .map((part) => part.replace(/(^|[,:] )[^,:]*( --[a-z]|^--[a-z]|`tradepost).*$/, ""))
    .filter(Boolean)
    .join("; ");

// A separator inside quotes or parentheses does not end a clause.
const clauseSyntax = /((?:"(?:[^"\\]|\\.)*"|\([^()]*\)|.)+?)([;:] |$)/gs;

// isSentence tells a clause from data, such as a title or a list of options.
const isSentence = (text: string) => /(^| )[a-z]+ [a-z]+( |$)/.test(text.replace(/".*"/, ""));

// newTranslator returns the Translator for a catalog. labelOf returns the label of an entity, field or option.
export function newTranslator(catalog: Catalog, labelOf: (name: string) => string | undefined): Translator {
  const fixedLength = (clause: string) => clause.replace(placeholder, "").length;
  const entries = Object.entries(catalog)
    .sort(([a], [b]) => fixedLength(b) - fixedLength(a)) // the most specific clause wins
    .map(([clause, translation]) => {
      const source = clause.replace(/[.*+?^$()|[\]\\]/g, "\\$&").replace(placeholder, "(?<$1>.+?)");
      return { pattern: new RegExp(`^${source}$`, "s"), translation };
    });
  const translateTerm = (text: string) => translateClause(text) ?? labelOf(text) ?? text;
  const translateClause = (text: string): string | undefined => {
    const entry = entries.find(({ pattern }) => pattern.test(text));
    const values = entry?.pattern.exec(text)?.groups ?? {};
    return entry?.translation.replace(placeholder, (_, name: string) =>
      name.startsWith("term") ? translateTerm(values[name] ?? "") : (values[name] ?? ""),
    );
  };
  return (message) => {
    const clauses = [...stripCliHints(message).matchAll(clauseSyntax)].map(([, text = "", end]) => ({ text, end }));
    const unknown = clauses.filter(({ text }) => translateClause(text) === undefined);
    // A column's header or a list of options is data even if it has several words.
    const isData = (text: string) =>
      !isSentence(text) || message.includes(`(${text}): `) || message.includes(`one of: ${text}`);
    if (unknown.length === clauses.length || !unknown.every(({ text }) => isData(text))) return undefined;
    return clauses.map(({ text, end }) => translateTerm(text) + end).join("");
  };
}
