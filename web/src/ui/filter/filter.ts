import type { Kind } from "../../api/types";
import { quoted } from "./text";

// A Condition is one line of the filter builder. Its field is a path, as account.name.
export interface Condition {
  field: string;
  how: How;
  value: string[]; // one, but for "in" and "not in"; none where nothing is compared
}

export interface Group {
  join: "&&" | "||";
  parts: (Condition | Group)[];
}

const comparisons = ["==", "!=", "<", "<=", ">", ">="] as const;
const methods = ["contains", "startsWith", "endsWith"] as const;

export type How =
  | (typeof comparisons)[number]
  | (typeof methods)[number]
  | "lacks" // does not contain
  | "in"
  | "not in"
  | "has" // of a set
  | "has not"
  | "yes"
  | "no"
  | "empty"
  | "filled";

const ofText: How[] = ["contains", "lacks", "startsWith", "endsWith", "==", "!=", "empty", "filled"];
const ofOrder: How[] = ["==", "!=", "<", "<=", ">", ">=", "empty", "filled"];

// howsOf are the ways to ask for a field, the usual one first.
export function howsOf(kind: Kind): How[] {
  switch (kind) {
    case "integer":
    case "decimal":
      return [">=", ...ofOrder.filter((h) => h !== ">=")];
    case "date":
    case "instant":
      return [">=", "<=", ">", "<", ...(kind === "date" ? (["==", "!="] as How[]) : []), "empty", "filled"];
    case "bool":
      return ["yes", "no"];
    case "choice":
      return ["in", "not in", "empty", "filled"];
    case "choices":
      return ["has", "has not", "empty", "filled"];
    case "link":
      return ["==", "!=", "empty", "filled"];
    case "address":
      return ["empty", "filled"];
    case "sealed":
      return ["==", "empty", "filled"];
    default:
      return ofText;
  }
}

export const asks = (how: How) => !["yes", "no", "empty", "filled"].includes(how);

export const isWhole = (c: Condition) => c.field !== "" && (!asks(c.how) || c.value.some((v) => v.trim() !== ""));

export const isGroup = (part: Condition | Group): part is Group => "parts" in part;

// written is the group in the language of filters, without conditions that are not finished.
export function written(group: Group, kindOf: (field: string) => Kind | undefined): string {
  const parts = group.parts.flatMap((part) => {
    if (!isGroup(part)) return isWhole(part) ? [condition(part, kindOf(part.field))] : [];
    const inner = written(part, kindOf);
    const several = part.parts.filter((p) => isGroup(p) || isWhole(p)).length > 1;
    return inner ? [several ? `(${inner})` : inner] : [];
  });
  return parts.join(` ${group.join} `);
}

function condition({ field, how, value }: Condition, kind?: Kind): string {
  const one = literal(value[0] ?? "", kind);
  switch (how) {
    case "empty":
      return `${field} == null`;
    case "filled":
      return `${field} != null`;
    case "yes":
      return `${field} == true`;
    case "no":
      return `${field} != true`;
    case "in":
      return value.length === 1
        ? `${field} == ${one}`
        : `${field} in [${value.map((v) => literal(v, kind)).join(", ")}]`;
    case "not in":
      return value.length === 1
        ? `${field} != ${one}`
        : `!(${field} in [${value.map((v) => literal(v, kind)).join(", ")}])`;
    case "has":
      return `${one} in ${field}`;
    case "has not":
      return `!(${one} in ${field})`;
    case "lacks":
      return `!${field}.contains(${one})`;
    case "contains":
    case "startsWith":
    case "endsWith":
      return `${field}.${how}(${one})`;
    default:
      return `${field} ${how} ${one}`;
  }
}

function literal(value: string, kind?: Kind): string {
  const text = value.trim();
  switch (kind) {
    case "integer":
    case "decimal":
      return /^-?\d+(\.\d+)?$/.test(text) ? text : quoted(text);
    case "date":
      return `date(${quoted(text)})`;
    case "instant":
      return `timestamp(${quoted(text)})`;
    default:
      return quoted(text);
  }
}

// read makes lines of a filter. It is undefined for what the builder has no lines for, or what is no filter.
export function read(text: string, kindOf: (field: string) => Kind | undefined): Group | undefined {
  if (text.trim() === "") return { join: "&&", parts: [] };
  try {
    const reader = new Reader(text, kindOf);
    const part = reader.or();
    reader.take("end");
    return isGroup(part) ? part : { join: "&&", parts: [part] };
  } catch (error) {
    if (error instanceof Unreadable) return undefined;
    throw error;
  }
}

class Unreadable extends Error {}

interface Token {
  kind: "name" | "number" | "text" | "symbol" | "end";
  text: string;
}

const pattern =
  /\s*(?:(?<name>[A-Za-z_][\w.]*)|(?<number>-?\d+(?:\.\d+)?)|(?<text>"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*')|(?<symbol>==|!=|<=|>=|&&|\|\||[<>!()[\],]))/y;

function tokens(text: string): Token[] {
  const out: Token[] = [];
  const end = text.trimEnd().length;
  pattern.lastIndex = 0;
  while (pattern.lastIndex < end) {
    const groups = pattern.exec(text)?.groups;
    if (!groups) throw new Unreadable();
    const [kind, found] = Object.entries(groups).find(([, t]) => t !== undefined) as [Token["kind"], string];
    out.push({ kind, text: kind === "text" ? plain(found) : found });
  }
  return [...out, { kind: "end", text: "" }];
}

const plain = (quotedText: string) =>
  quotedText.slice(1, -1).replace(/\\(u[0-9a-fA-F]{4}|.)/g, (_, c: string) => {
    if (c.length === 5) return String.fromCharCode(Number.parseInt(c.slice(1), 16));
    return c === "n" ? "\n" : c;
  });

const opposite: Partial<Record<How, How>> = {
  in: "not in",
  has: "has not",
  contains: "lacks",
  filled: "empty",
  empty: "filled",
  yes: "no",
};

class Reader {
  private readonly tokens: Token[];
  constructor(
    text: string,
    private readonly kindOf: (field: string) => Kind | undefined,
  ) {
    this.tokens = tokens(text);
  }

  private is = (text: string) => this.tokens[0]?.kind !== "text" && this.tokens[0]?.text === text;

  private skip(text: string): boolean {
    const there = this.is(text);
    if (there) this.tokens.shift();
    return there;
  }

  take(kind: Token["kind"], text?: string): string {
    const token = this.tokens.shift();
    if (token?.kind !== kind || (text !== undefined && token.text !== text)) throw new Unreadable();
    return token.text;
  }

  or = (): Condition | Group => this.joined("||", this.and);
  private and = (): Condition | Group => this.joined("&&", this.unary);

  private joined(join: Group["join"], next: () => Condition | Group): Condition | Group {
    const parts: (Condition | Group)[] = [];
    do {
      const part = next();
      parts.push(...(isGroup(part) && part.join === join ? part.parts : [part]));
    } while (this.skip(join));
    return parts.length === 1 ? (parts[0] as Condition | Group) : { join, parts };
  }

  private unary = (): Condition | Group => {
    if (this.skip("!")) {
      const part = this.unary();
      const how = isGroup(part) ? undefined : opposite[part.how];
      if (isGroup(part) || !how) throw new Unreadable();
      return { ...part, how };
    }
    if (this.skip("(")) {
      const part = this.or();
      this.take("symbol", ")");
      return part;
    }
    return this.relation();
  };

  private relation(): Condition {
    if (this.tokens[0]?.kind === "text") {
      const value = [this.take("text")];
      this.take("name", "in");
      return { field: this.field(), how: "has", value };
    }
    if (this.skip("has")) {
      this.take("symbol", "(");
      const field = this.field();
      this.take("symbol", ")");
      return { field, how: "filled", value: [] };
    }
    const path = this.take("name");
    const method = methods.find((m) => path.endsWith(`.${m}`));
    if (method && this.skip("(")) {
      const value = [this.take("text")];
      this.take("symbol", ")");
      return { field: this.known(path.slice(0, -method.length - 1)), how: method, value };
    }
    const field = this.known(path);
    if (this.skip("in")) return { field, how: "in", value: this.list() };
    const how = comparisons.find((c) => this.skip(c));
    if (!how) {
      if (this.kindOf(field) !== "bool") throw new Unreadable();
      return { field, how: "yes", value: [] };
    }
    return this.compared(field, how);
  }

  private field = () => this.known(this.take("name"));

  private known(field: string): string {
    if (!this.kindOf(field)) throw new Unreadable();
    return field;
  }

  private compared(field: string, how: (typeof comparisons)[number]): Condition {
    const same = how === "==";
    if (same || how === "!=") {
      if (this.skip("null")) return { field, how: same ? "empty" : "filled", value: [] };
      if (this.skip("true")) return { field, how: same ? "yes" : "no", value: [] };
    }
    const value = [this.literal()];
    if (this.kindOf(field) !== "choice") return { field, how, value };
    if (!same && how !== "!=") throw new Unreadable();
    return { field, how: same ? "in" : "not in", value };
  }

  private list(): string[] {
    this.take("symbol", "[");
    const values = [this.literal()];
    while (this.skip(",")) values.push(this.literal());
    this.take("symbol", "]");
    return values;
  }

  private literal(): string {
    for (const call of ["date", "timestamp"]) {
      if (!this.skip(call)) continue;
      this.take("symbol", "(");
      const text = this.take("text");
      this.take("symbol", ")");
      return text;
    }
    return this.tokens[0]?.kind === "number" ? this.take("number") : this.take("text");
  }
}
