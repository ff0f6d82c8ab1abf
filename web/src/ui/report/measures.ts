// A Measure is one metric of a report, in the syntax of the server's report package.
export interface Measure {
  fn: Aggregate;
  expression: string; // a field or a formula; "" for a record count
  name: string; // alias; "" uses the expression as the name
}

export type Aggregate = "count" | "sum" | "avg" | "min" | "max";

// splitTopLevel splits a text at commas outside parentheses.
export function splitTopLevel(text: string): string[] {
  const out = [""];
  let depth = 0;
  for (const c of text) {
    if (c === "(") depth++;
    if (c === ")") depth--;
    if (c === "," && depth <= 0) out.push("");
    else out[out.length - 1] += c;
  }
  return out.map((p) => p.trim()).filter(Boolean);
}

export const parseMeasures = (text = ""): Measure[] =>
  splitTopLevel(text || "count").map((part) => {
    const [, body = part, name = ""] = /^(.*?)\s+as\s+(\w+)$/s.exec(part) ?? [];
    const [, fn = body, expression = ""] = /^(\w+)\s*\((.*)\)$/s.exec(body.trim()) ?? [];
    return { fn: fn as Aggregate, expression: expression.trim(), name };
  });

export const formatMeasures = (measures: Measure[]): string =>
  measures.map((m) => (m.expression ? `${m.fn}(${m.expression})` : m.fn) + (m.name ? ` as ${m.name}` : "")).join(", ");

// A Group is a field path that a report groups by. For a date field, bucket is a period such as month or
// fiscal_year; otherwise it is "".
export interface Group {
  path: string;
  bucket: string;
}

export const parseGroups = (text = ""): Group[] =>
  splitTopLevel(text).map((part) => {
    const [path = "", bucket = ""] = part.replace(/\s+as\s+\w+$/, "").split(":");
    return { path: path.trim(), bucket: bucket.trim() };
  });

export const formatGroups = (groups: Group[]): string =>
  groups.map((g) => (g.bucket ? `${g.path}:${g.bucket}` : g.path)).join(", ");
