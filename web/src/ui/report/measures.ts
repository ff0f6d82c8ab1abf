// A Measure is one number of a report, as package report of the node writes it.
export interface Measure {
  fn: Fn;
  of: string; // a field or a formula; "" of a count of records
  name: string; // "": the text is the name
}

export type Fn = "count" | "sum" | "avg" | "min" | "max";

// parts splits a text at the commas that stand in no parentheses.
export function parts(text: string): string[] {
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

export const measuresOf = (text = ""): Measure[] =>
  parts(text || "count").map((part) => {
    const [, body = part, name = ""] = /^(.*?)\s+as\s+(\w+)$/s.exec(part) ?? [];
    const [, fn = body, of = ""] = /^(\w+)\s*\((.*)\)$/s.exec(body.trim()) ?? [];
    return { fn: fn as Fn, of: of.trim(), name };
  });

export const measureText = (measures: Measure[]): string =>
  measures.map((m) => (m.of ? `${m.fn}(${m.of})` : m.fn) + (m.name ? ` as ${m.name}` : "")).join(", ");

// A Group is a path by whose values records stand together, of dates by day to year.
export interface Group {
  path: string;
  bucket: string;
}

export const groupsOf = (text = ""): Group[] =>
  parts(text).map((part) => {
    const [path = "", bucket = ""] = part.replace(/\s+as\s+\w+$/, "").split(":");
    return { path: path.trim(), bucket: bucket.trim() };
  });

export const groupText = (groups: Group[]): string =>
  groups.map((g) => (g.bucket ? `${g.path}:${g.bucket}` : g.path)).join(", ");
