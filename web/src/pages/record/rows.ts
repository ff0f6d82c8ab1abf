import type { Op } from "../../api/records";
import { newID, tokenOf } from "../../api/records";
import type { Entity, Field, Item, Money } from "../../api/types";
import type { Drafting } from "../../ui/draft";
import { isEmpty, numberOf, type Typed, typedOf } from "../../ui/entry";
import { shifted } from "../../ui/shifted";

// A Row is a line of a document as it is typed. One without an item is new; its key is its id.
export interface Row {
  key: string;
  item?: Item;
  typed: Record<string, Typed>; // only what was changed
}

export const numbers = ["quantity", "unit_price", "discount", "tax_rate"];

const mark = (name: string): Field => ({ id: 0, name, label: "", kind: "text" });

// rowsOf puts the lines of a document and what was typed of them into the order in which they are to stand.
export function rowsOf(items: Item[], draft: Pick<Drafting, "typed">): Row[] {
  const known = new Map(items.map((item) => [item.id, item]));
  const order = (draft.typed.order as string[] | undefined) ?? [];
  const keys = new Set([...order, ...items.map((item) => item.id)]);
  const typed: Record<string, Record<string, Typed>> = {};
  for (const [name, value] of Object.entries(draft.typed)) {
    const [key = "", field] = name.split(".");
    if (field) typed[key] = { ...typed[key], [field]: value };
  }
  return [...keys]
    .filter((key) => !typed[key]?.gone && (known.has(key) || typed[key]))
    .map((key) => ({ key, item: known.get(key), typed: typed[key] ?? {} }));
}

// A Sheet is how the rows of a document are changed. All that is typed goes into the draft.
export interface Sheet {
  rows: Row[];
  type: (row: Row, name: string, typed: Typed) => void;
  add: (rows: Record<string, Typed>[], after?: Row) => string[]; // their keys
  remove: (row: Row) => void;
  move: (row: Row, by: number) => void;
}

export function sheetOf(items: Item[], draft: Drafting): Sheet {
  const rows = rowsOf(items, draft);
  const order = (keys: string[]) => draft.type(mark("order"), keys);
  const type: Sheet["type"] = (row, name, typed) => {
    if (row.item && !row.typed.seen) draft.type(mark(`${row.key}.seen`), tokenOf(row.item));
    draft.type(mark(`${row.key}.${name}`), typed);
  };
  return {
    rows,
    type,
    add: (values, after) => {
      const added = values.map((typed) => ({ key: newID(), typed }));
      const keys = rows.map((row) => row.key);
      keys.splice(after ? keys.indexOf(after.key) + 1 : keys.length, 0, ...added.map((row) => row.key));
      order(keys);
      for (const row of added) {
        type(row, "quantity", row.typed.quantity ?? "1");
        for (const [name, value] of Object.entries(row.typed)) type(row, name, value);
      }
      return added.map((row) => row.key);
    },
    remove: (row) =>
      row.item ? type(row, "gone", true) : draft.drop(...Object.keys(row.typed).map((name) => `${row.key}.${name}`)),
    move: (row, by) => {
      const keys = rows.map((r) => r.key);
      const at = keys.indexOf(row.key);
      if (at + by < 0 || at + by >= keys.length) return;
      keys.splice(at, 1);
      keys.splice(at + by, 0, row.key);
      order(keys);
    },
  };
}

// isBlank tells a new row into which nothing was typed: nobody misses it.
export const isBlank = (row: Row): boolean =>
  !row.item && isEmpty(row.typed.product ?? null) && isEmpty(row.typed.description ?? null) && !row.typed.unit_price;

// typedIn is what stands in a row's cell, a discount in percent.
export function typedIn(row: Row, field: Field): Typed {
  if (field.name in row.typed) return row.typed[field.name] ?? null;
  const value = row.item?.[field.name];
  if (value === undefined || value === null) return field.kind === "link" ? null : "";
  if (field.name === "discount") return typedOf({ ...field, money: false }, shifted(String(value), 2));
  if (field.kind === "decimal") {
    return typedOf({ ...field, money: false }, typeof value === "object" ? (value as Money).amount : value);
  }
  return typedOf(field, value);
}

// saying is what the node is told of a cell; undefined if it is no number.
function saying(field: Field, typed: Typed, currency: string): unknown {
  if (isEmpty(typed)) return null;
  if (field.kind === "link") return (typed as { id: string }).id;
  if (field.kind !== "decimal") return typed;
  const number = numberOf(String(typed));
  if (number === undefined) return undefined;
  if (field.name === "discount") return shifted(number, -2);
  return field.money && currency ? { amount: number, currency } : number;
}

// wrongIn names the cells of a row that no node would take.
export function wrongIn(row: Row, fields: Field[]): string[] {
  return fields
    .filter((f) => {
      const typed = typedIn(row, f);
      if (f.name === "quantity" && isEmpty(typed)) return true;
      if (f.kind !== "decimal" || isEmpty(typed)) return false;
      const number = numberOf(String(typed));
      return number === undefined || (f.name === "discount" && !(Number(number) >= 0 && Number(number) <= 100));
    })
    .map((f) => f.name);
}

interface Place {
  document: string;
  id: string;
  line: Entity;
  currency: string;
}

// opsOf is the edit that makes the document's lines what was typed, and which row each part of it is about.
export function opsOf({ document, id, line, currency }: Place, items: Item[], draft: Pick<Drafting, "typed">) {
  const rows = rowsOf(items, draft).filter((row) => !isBlank(row));
  const moved = "order" in draft.typed;
  const ops: Op[] = [];
  const about: string[] = [];
  const put = (key: string, op: Op) => {
    ops.push(op);
    about.push(key);
  };
  const numbered = line.fields.some((f) => f.name === "line_number");
  rows.forEach((row, i) => {
    const changed = line.fields.filter((f) => f.name in row.typed);
    const values = Object.fromEntries(changed.map((f) => [f.name, saying(f, row.typed[f.name] ?? null, currency)]));
    if (numbered && (moved || !row.item) && Number(row.item?.line_number) !== i + 1) values.line_number = i + 1;
    if (Object.keys(values).length === 0) return;
    const at = { entity: line.name, record: row.key };
    if (!row.item) put(row.key, { op: "create", ...at, fields: { [document]: id, ...values } });
    else put(row.key, { op: "patch", ...at, seen: String(row.typed.seen ?? tokenOf(row.item)), fields: values });
  });
  for (const item of items.filter((item) => draft.typed[`${item.id}.gone`])) {
    put(item.id, { op: "delete", entity: line.name, record: item.id, seen: String(draft.typed[`${item.id}.seen`]) });
  }
  return { ops, about };
}

// pasted reads rows that were copied from a spreadsheet: of each the first text names the product, another one
// describes it, and numbers are quantity, price, discount and tax, in this order. Undefined if it is a single cell.
export function pasted(text: string): Record<string, string>[] | undefined {
  const rows = text.replace(/\r\n?/g, "\n").replace(/\n+$/, "").split("\n");
  if (rows.length === 1 && !text.includes("\t")) return undefined;
  const read = rows.map((row) => {
    const [name = "", ...cells] = row.split("\t").map((cell) => cell.trim());
    const amounts = cells.map((cell) => cell.replace(/[%\p{Sc}]|\b[A-Z]{3}\b/gu, "").trim());
    const out: Record<string, string> = { name };
    let at = 0;
    cells.forEach((cell, i) => {
      if (numberOf(amounts[i] ?? "") !== undefined) out[numbers[at++] ?? "rest"] = amounts[i] ?? "";
      else if (cell && at === 0) out.description = cell;
      else at++;
    });
    return out;
  });
  const [first, second] = read;
  const headed = second?.quantity !== undefined && first?.quantity === undefined;
  return (headed ? read.slice(1) : read).filter((row) => row.name || row.description);
}
