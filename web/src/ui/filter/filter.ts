import type { Kind } from "../../api/types";
import { quoted } from "./text";

// A Condition is one row of the filter builder. Its field is a path, such as account.name, or a predicate
// without its last argument, such as exists(order) or account.segment(). That argument is then the value.
export interface Condition {
  field: string;
  operator: Operator;
  value: string[]; // several for "in" and "not in", none for unary operators, otherwise one
  toField?: boolean; // the value is the path of another field
}

export interface Group {
  join: "&&" | "||";
  parts: (Condition | Group)[];
}

const comparisons = ["==", "!=", "<", "<=", ">", ">="] as const;
const methods = ["contains", "startsWith", "endsWith"] as const;

export type Operator =
  | (typeof comparisons)[number]
  | (typeof methods)[number]
  | "lacks" // does not contain
  | "in"
  | "not in"
  | "has" // for multi-select fields
  | "has not"
  | "yes"
  | "no"
  | "empty"
  | "filled"
  | "exists"
  | "not exists"
  | "member"
  | "not member";

const textOperators: Operator[] = ["contains", "lacks", "startsWith", "endsWith", "==", "!=", "empty", "filled"];
const numericOperators: Operator[] = ["==", "!=", "<", "<=", ">", ">=", "empty", "filled"];

// operatorsFor returns the operators for a field kind, with the default first.
export function operatorsFor(kind: Kind): Operator[] {
  switch (kind) {
    case "integer":
    case "decimal":
      return [">=", ...numericOperators.filter((op) => op !== ">=")];
    case "date":
    case "instant":
      return [">=", "<=", ">", "<", ...(kind === "date" ? (["==", "!="] as Operator[]) : []), "empty", "filled"];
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
    case "encrypted":
      return ["==", "empty", "filled"];
    default:
      return textOperators;
  }
}

export const isComparison = (operator: Operator) => comparisons.some((c) => c === operator);

export const needsValue = (operator: Operator) =>
  !["yes", "no", "empty", "filled", "exists", "not exists"].includes(operator);

export const isComplete = (c: Condition) =>
  c.field !== "" && (!needsValue(c.operator) || c.value.some((v) => v.trim() !== ""));

export const isGroup = (part: Condition | Group): part is Group => "parts" in part;

// formatFilter returns the filter expression for a group, omitting incomplete conditions.
export function formatFilter(group: Group, kindOf: (field: string) => Kind | undefined): string {
  const parts = group.parts.flatMap((part) => {
    if (!isGroup(part)) return isComplete(part) ? [formatCondition(part, kindOf(part.field))] : [];
    const inner = formatFilter(part, kindOf);
    const needsParentheses = part.parts.filter((p) => isGroup(p) || isComplete(p)).length > 1;
    return inner ? [needsParentheses ? `(${inner})` : inner] : [];
  });
  return parts.join(` ${group.join} `);
}

function formatCondition({ field, operator, value, toField }: Condition, kind?: Kind): string {
  const firstLiteral = toField ? value[0] : literal(value[0] ?? "", kind);
  const call = (operator.startsWith("not") ? "!" : "") + field.slice(0, -1);
  switch (operator) {
    case "exists":
    case "not exists":
      return value[0] ? `${call}, ${value[0]})` : `${call})`;
    case "member":
    case "not member":
      return `${call}${firstLiteral})`;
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
        ? `${field} == ${firstLiteral}`
        : `${field} in [${value.map((v) => literal(v, kind)).join(", ")}]`;
    case "not in":
      return value.length === 1
        ? `${field} != ${firstLiteral}`
        : `!(${field} in [${value.map((v) => literal(v, kind)).join(", ")}])`;
    case "has":
      return `${firstLiteral} in ${field}`;
    case "has not":
      return `!(${firstLiteral} in ${field})`;
    case "lacks":
      return `!${field}.contains(${firstLiteral})`;
    case "contains":
    case "startsWith":
    case "endsWith":
      return `${field}.${operator}(${firstLiteral})`;
    default:
      return `${field} ${operator} ${firstLiteral}`;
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

// parseFilter parses a filter expression into conditions. It returns undefined if the expression is
// invalid or the builder cannot represent it.
export function parseFilter(text: string, kindOf: (field: string) => Kind | undefined): Group | undefined {
  if (text.trim() === "") return { join: "&&", parts: [] };
  try {
    const parser = new Parser(text, kindOf);
    const part = parser.parseOr();
    parser.consume("end");
    return isGroup(part) ? part : { join: "&&", parts: [part] };
  } catch (error) {
    if (error instanceof ParseError) return undefined;
    throw error;
  }
}

class ParseError extends Error {}

interface Token {
  kind: "name" | "number" | "text" | "symbol" | "end";
  text: string;
  end: number; // offset in the expression
}

const tokenPattern =
  /\s*(?:(?<name>[A-Za-z_][\w.]*)|(?<number>-?\d+(?:\.\d+)?)|(?<text>"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*')|(?<symbol>==|!=|<=|>=|&&|\|\||[<>!()[\],]))/y;

function tokens(text: string): Token[] {
  const out: Token[] = [];
  const end = text.trimEnd().length;
  tokenPattern.lastIndex = 0;
  while (tokenPattern.lastIndex < end) {
    const groups = tokenPattern.exec(text)?.groups;
    if (!groups) throw new ParseError();
    const [kind, found] = Object.entries(groups).find(([, t]) => t !== undefined) as [Token["kind"], string];
    out.push({ kind, text: kind === "text" ? unquote(found) : found, end: tokenPattern.lastIndex });
  }
  return [...out, { kind: "end", text: "", end }];
}

const unquote = (quotedText: string) =>
  quotedText.slice(1, -1).replace(/\\(u[0-9a-fA-F]{4}|.)/g, (_, c: string) => {
    if (c.length === 5) return String.fromCharCode(Number.parseInt(c.slice(1), 16));
    return c === "n" ? "\n" : c;
  });

const negatedOperators: Partial<Record<Operator, Operator>> = {
  in: "not in",
  has: "has not",
  contains: "lacks",
  filled: "empty",
  empty: "filled",
  yes: "no",
  exists: "not exists",
  member: "not member",
};

class Parser {
  private readonly tokens: Token[];
  constructor(
    private readonly text: string,
    private readonly kindOf: (field: string) => Kind | undefined,
  ) {
    this.tokens = tokens(text);
  }

  private peekIs = (text: string) => this.tokens[0]?.kind !== "text" && this.tokens[0]?.text === text;

  private consumeIf(text: string): boolean {
    const matched = this.peekIs(text);
    if (matched) this.tokens.shift();
    return matched;
  }

  consume(kind: Token["kind"], text?: string): string {
    const token = this.tokens.shift();
    if (token?.kind !== kind || (text !== undefined && token.text !== text)) throw new ParseError();
    return token.text;
  }

  parseOr = (): Condition | Group => this.parseJoined("||", this.parseAnd);
  private parseAnd = (): Condition | Group => this.parseJoined("&&", this.parseUnary);

  private parseJoined(join: Group["join"], parseOperand: () => Condition | Group): Condition | Group {
    const parts: (Condition | Group)[] = [];
    do {
      const part = parseOperand();
      parts.push(...(isGroup(part) && part.join === join ? part.parts : [part]));
    } while (this.consumeIf(join));
    return parts.length === 1 ? (parts[0] as Condition | Group) : { join, parts };
  }

  private parseUnary = (): Condition | Group => {
    if (this.consumeIf("!")) {
      const part = this.parseUnary();
      const operator = isGroup(part) ? undefined : negatedOperators[part.operator];
      if (isGroup(part) || !operator) throw new ParseError();
      return { ...part, operator };
    }
    if (this.consumeIf("(")) {
      const part = this.parseOr();
      this.consume("symbol", ")");
      return part;
    }
    return this.parseCondition();
  };

  private parseCondition(): Condition {
    if (this.tokens[0]?.kind === "text") {
      const value = [this.consume("text")];
      this.consume("name", "in");
      return { field: this.field(), operator: "has", value };
    }
    if (this.consumeIf("has")) {
      this.consume("symbol", "(");
      const field = this.field();
      this.consume("symbol", ")");
      return { field, operator: "filled", value: [] };
    }
    const path = this.consume("name");
    if (/(^|\.)(exists|segment)$/.test(path) && this.consumeIf("(")) return this.parsePredicate(path);
    const method = methods.find((m) => path.endsWith(`.${m}`));
    if (method && this.consumeIf("(")) {
      const value = [this.consume("text")];
      this.consume("symbol", ")");
      return { field: this.requireField(path.slice(0, -method.length - 1)), operator: method, value };
    }
    const field = this.requireField(path);
    if (this.consumeIf("in")) return { field, operator: "in", value: this.parseList() };
    const operator = comparisons.find((c) => this.consumeIf(c));
    if (!operator) {
      if (this.kindOf(field) !== "bool") throw new ParseError();
      return { field, operator: "yes", value: [] };
    }
    return this.parseComparison(field, operator);
  }

  private parsePredicate(call: string): Condition {
    const condition: Condition = call.endsWith("segment")
      ? { field: `${call}()`, operator: "member", value: [this.consume("text")] }
      : { field: `${call}(${this.consume("name")})`, operator: "exists", value: this.lastArgument() };
    this.consume("symbol", ")");
    this.requireField(condition.field);
    return condition;
  }

  // lastArgument returns the unparsed text after a comma, because its fields belong to another entity.
  private lastArgument(): string[] {
    const start = this.tokens[0]?.end;
    if (!this.consumeIf(",")) return [];
    let end = start;
    for (let depth = 0; this.tokens.length > 0 && (depth > 0 || !this.peekIs(")")); end = this.tokens.shift()?.end) {
      depth += Number(this.peekIs("(")) - Number(this.peekIs(")"));
    }
    return [this.text.slice(start, end).trim()];
  }

  private field = () => this.requireField(this.consume("name"));

  private requireField(field: string): string {
    if (!this.kindOf(field)) throw new ParseError();
    return field;
  }

  private parseComparison(field: string, operator: (typeof comparisons)[number]): Condition {
    const isEquals = operator === "==";
    if (isEquals || operator === "!=") {
      if (this.consumeIf("null")) return { field, operator: isEquals ? "empty" : "filled", value: [] };
      if (this.consumeIf("true")) return { field, operator: isEquals ? "yes" : "no", value: [] };
    }
    if (this.tokens[0]?.kind === "name" && this.tokens[1]?.text !== "(")
      return { field, operator, value: [this.field()], toField: true };
    const value = [this.literal()];
    if (this.kindOf(field) !== "choice") return { field, operator, value };
    if (!isEquals && operator !== "!=") throw new ParseError();
    return { field, operator: isEquals ? "in" : "not in", value };
  }

  private parseList(): string[] {
    this.consume("symbol", "[");
    const values = [this.literal()];
    while (this.consumeIf(",")) values.push(this.literal());
    this.consume("symbol", "]");
    return values;
  }

  private literal(): string {
    for (const call of ["date", "timestamp"]) {
      if (!this.consumeIf(call)) continue;
      this.consume("symbol", "(");
      const text = this.consume("text");
      this.consume("symbol", ")");
      return text;
    }
    return this.tokens[0]?.kind === "number" ? this.consume("number") : this.consume("text");
  }
}
