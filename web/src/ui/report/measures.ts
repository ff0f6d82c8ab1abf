// A Measure is one metric of a report, in the syntax of the server's report package. Anything but a single aggregate,
// optionally inside a window function, is a "formula".
export interface Measure {
  fn: Aggregate | "formula";
  expression: string; // the argument, or the whole formula; "" for a record count
  name: string; // alias; "" uses the expression as the name
  percent?: string; // for a percentile
  where?: string; // a filter on the records of the aggregate
  window?: WindowFn;
}

const aggregates = ["count", "count_distinct", "sum", "avg", "min", "max", "median", "percentile"] as const;
const windowFns = ["share", "running", "previous", "change", "retention"] as const;

type Aggregate = (typeof aggregates)[number];
export type WindowFn = (typeof windowFns)[number];

// topLevel replaces everything inside quotes and parentheses with underscores, keeping all positions.
function topLevel(text: string): string {
  let depth = 0;
  return text.replace(/"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|./gs, (token) => {
    if (token === ")") depth--;
    const nested = depth > 0 || token.length > 1;
    if (token === "(") depth++;
    return nested ? "_".repeat(token.length) : token;
  });
}

// split splits a text at the separators that are outside quotes and parentheses, and trims the parts.
function split(text: string, separator: RegExp): string[] {
  const parts = [];
  let start = 0;
  for (const match of topLevel(text).matchAll(separator)) {
    parts.push(text.slice(start, match.index));
    start = match.index + match[0].length;
  }
  return [...parts, text.slice(start)].map((part) => part.trim());
}

// splitTopLevel splits a list at its commas.
export const splitTopLevel = (text: string): string[] => split(text, /,/g).filter(Boolean);

// callOf returns the name and the arguments of a text that is exactly one function call.
function callOf(text: string): [name: string, args: string] {
  const [, name] = /^(\w*)\s*\(_*\)$/.exec(topLevel(text)) ?? [];
  return name === undefined ? ["", text] : [name, text.slice(text.indexOf("(") + 1, -1).trim()];
}

const cutAlias = (text: string) => split(text, /\sas\s/g);
const withAlias = (text: string, name?: string) => (name ? `${text} as ${name}` : text);

function parseMeasure(text: string): Omit<Measure, "name"> {
  const [name, args] = text === "count" ? [text, ""] : callOf(text);
  const window = windowFns.find((w) => w === name);
  const inner = window && splitTopLevel(args).length === 1 && parseMeasure(args);
  if (inner && !inner.window) return { ...inner, window };
  const fn = aggregates.find((a) => a === name);
  const [values = "", where] = split(args, /\bwhere\b/g);
  const [expression = "", percent] = fn === "percentile" ? splitTopLevel(values) : [values];
  return fn ? { fn, expression, percent, where } : { fn: "formula", expression: text };
}

export const parseMeasures = (text = ""): Measure[] =>
  splitTopLevel(text || "count").map((part) => {
    const [body = "", name = ""] = cutAlias(part);
    return { ...parseMeasure(body), name };
  });

// formulaOf returns the text of a measure without its window function and name.
export function formulaOf(m: Measure): string {
  if (m.fn === "formula") return m.expression;
  const args =
    m.expression + (m.fn === "percentile" ? `, ${m.percent ?? 90}` : "") + (m.where ? ` where ${m.where}` : "");
  return args ? `${m.fn}(${args.trim()})` : m.fn;
}

export const formatMeasures = (measures: Measure[]): string =>
  measures.map((m) => withAlias(m.window ? `${m.window}(${formulaOf(m)})` : formulaOf(m), m.name)).join(", ");

// summedFields returns the words in a formula that can be fields whose values it adds or compares. It skips
// conditions and counts.
export function summedFields(text: string): string[] {
  const [values = ""] = split(text, /\bwhere\b/g);
  return [...topLevel(values).matchAll(/\w*\s*\(_*\)|[\w.]+/g)].flatMap((match) => {
    if (!match[0].endsWith(")")) return match[0];
    const [name, args] = callOf(values.slice(match.index, match.index + match[0].length));
    return name.startsWith("count") ? [] : summedFields(args);
  });
}

// A Group is what a report groups by.
export interface Group {
  path: string; // a field or a formula
  bucket: string; // for a date: month, weekday and so on; for a number: the width of a range; otherwise ""
  cohort?: { fn: "first" | "since_first"; key: string };
  name?: string;
}

export const isPath = (text: string) => /^[\w.]*$/.test(text);

export const parseGroups = (text = ""): Group[] =>
  splitTopLevel(text).map((part) => {
    const [body = "", name] = cutAlias(part);
    const [value = "", bucket = ""] = split(body, /:/g);
    const [fn, args] = callOf(value);
    if (fn !== "first" && fn !== "since_first") return { path: value, bucket, name };
    const [path = "", key = ""] = splitTopLevel(args);
    return { path, bucket, cohort: { fn, key }, name };
  });

export const formatGroups = (groups: Group[]): string =>
  groups
    .map((g) =>
      withAlias(
        (g.cohort ? `${g.cohort.fn}(${g.path}, ${g.cohort.key})` : g.path) + (g.bucket && `:${g.bucket}`),
        g.name,
      ),
    )
    .join(", ");
