import type { Op } from "../../api/records";
import { etagOf, newID } from "../../api/records";
import type { Entity, Field, Item, Money } from "../../api/types";
import type { DraftState } from "../../ui/draft";
import { type InputValue, isEmpty, parseNumber, toInputValue } from "../../ui/inputValue";

// Row is a document line being edited. Its key is the line's ID. A row without an item is new.
export interface Row {
  key: string;
  item?: Item;
  typed: Record<string, InputValue>; // the user's input, for changed fields only
}

export const numericFields = ["quantity", "unit_price", "discount", "tax_rate"];

const draftField = (name: string): Field => ({ id: 0, name, label: "", kind: "text" });

// rowsOf combines a document's saved lines with the draft, in display order. The draft holds the row order
// under "order" and each cell under "<row key>.<field>". The pseudo-field "gone" marks a removed line, and
// "seen" holds the line's ETag from when it was first edited. "priced_in" is the currency of the typed price,
// and "own_price" marks a price that the user entered, as opposed to one copied from another document.
// "pasted" marks a row from a spreadsheet, and "unmatched" is a pasted code or name that no product has.
export function rowsOf(items: Item[], draft: Pick<DraftState, "typed">): Row[] {
  const itemsByID = new Map(items.map((item) => [item.id, item]));
  const order = (draft.typed.order as string[] | undefined) ?? [];
  const keys = new Set([...order, ...items.map((item) => item.id)]);
  const typed: Record<string, Record<string, InputValue>> = {};
  for (const [name, value] of Object.entries(draft.typed)) {
    const [key = "", field] = name.split(".");
    if (field) typed[key] = { ...typed[key], [field]: value };
  }
  return [...keys]
    .filter((key) => !typed[key]?.gone && (itemsByID.has(key) || typed[key]))
    .map((key) => ({ key, item: itemsByID.get(key), typed: typed[key] ?? {} }));
}

// Sheet edits the rows of a document. All changes are stored in the draft.
export interface Sheet {
  rows: Row[];
  type: (row: Row, name: string, typed: InputValue) => void;
  add: (rows: Record<string, InputValue>[], after?: Row) => string[]; // returns the keys of the new rows
  remove: (row: Row) => void;
  move: (row: Row, offset: number) => void;
}

export function sheetOf(items: Item[], draft: Pick<DraftState, "typed" | "type" | "drop">, currency: string): Sheet {
  const rows = rowsOf(items, draft);
  const setOrder = (keys: string[]) => draft.type(draftField("order"), keys);
  const type: Sheet["type"] = (row, name, typed) => {
    if (row.item && !row.typed.seen) draft.type(draftField(`${row.key}.seen`), etagOf(row.item));
    draft.type(draftField(`${row.key}.${name}`), typed);
    if (name === "unit_price") draft.type(draftField(`${row.key}.priced_in`), currency);
  };
  return {
    rows,
    type,
    add: (values, after) => {
      const added = values.map((typed) => ({ key: newID(), typed }));
      const keys = rows.map((row) => row.key);
      keys.splice(after ? keys.indexOf(after.key) + 1 : keys.length, 0, ...added.map((row) => row.key));
      setOrder(keys);
      for (const row of added) {
        type(row, "quantity", row.typed.quantity ?? "1");
        for (const [name, value] of Object.entries(row.typed)) type(row, name, value);
        if (row.typed.priced_in) type(row, "priced_in", row.typed.priced_in);
      }
      return added.map((row) => row.key);
    },
    remove: (row) =>
      row.item ? type(row, "gone", true) : draft.drop(...Object.keys(row.typed).map((name) => `${row.key}.${name}`)),
    move: (row, offset) => {
      const keys = rows.map((r) => r.key);
      const index = keys.indexOf(row.key);
      if (index + offset < 0 || index + offset >= keys.length) return;
      keys.splice(index, 1);
      keys.splice(index + offset, 0, row.key);
      setOrder(keys);
    },
  };
}

// isUnnamed reports whether a row is new and has no product or description.
export const isUnnamed = (row: Row): boolean =>
  !row.item && isEmpty(row.typed.product ?? null) && isEmpty(row.typed.description ?? null);

// isBlank reports whether a row is unnamed, has no price and was not pasted. Blank rows are not saved.
export const isBlank = (row: Row): boolean => isUnnamed(row) && !row.typed.unit_price && !row.typed.pasted;

// cellValue returns the input value of a cell.
export function cellValue(row: Row, field: Field): InputValue {
  if (field.name in row.typed) return row.typed[field.name] ?? null;
  const value = row.item?.[field.name];
  if (value === undefined || value === null) return field.kind === "link" ? null : "";
  if (field.kind === "decimal") {
    return toInputValue({ ...field, money: false }, typeof value === "object" ? (value as Money).amount : value);
  }
  return toInputValue(field, value);
}

// apiValue converts a cell's input to its API value. It returns undefined for an invalid number.
function apiValue(field: Field, typed: InputValue, currency: string): unknown {
  if (isEmpty(typed)) return null;
  if (field.kind === "link") return (typed as { id: string }).id;
  if (field.kind !== "decimal") return typed;
  const number = parseNumber(String(typed));
  if (number === undefined) return undefined;
  return field.money && currency ? { amount: number, currency } : number;
}

// hasForeignPrice reports whether a row's price was typed in a currency other than the document's.
export const hasForeignPrice = (row: Row, currency: string): boolean =>
  Boolean(row.typed.unit_price && row.typed.priced_in) && row.typed.priced_in !== currency;

// invalidFields returns the names of the fields of a row that the server would reject.
export function invalidFields(row: Row, fields: Field[], currency = ""): string[] {
  return fields
    .filter((f) => {
      const typed = cellValue(row, f);
      if (f.name === "quantity" && isEmpty(typed)) return true;
      if (f.name === "unit_price" && hasForeignPrice(row, currency)) return true;
      if (f.kind !== "decimal" || isEmpty(typed)) return false;
      const number = parseNumber(String(typed));
      return number === undefined || (f.percent && !(Number(number) >= 0 && Number(number) <= 100));
    })
    .map((f) => f.name);
}

interface DocumentContext {
  document: string;
  id: string;
  line: Entity;
  currency: string;
}

// opsOf returns the ops that save the draft lines. rowKeys[i] is the key of the row that ops[i] saves.
export function opsOf(
  { document, id, line, currency }: DocumentContext,
  items: Item[],
  draft: Pick<DraftState, "typed">,
) {
  const rows = rowsOf(items, draft).filter((row) => !isBlank(row));
  const reordered = "order" in draft.typed;
  const ops: Op[] = [];
  const rowKeys: string[] = [];
  const addOp = (key: string, op: Op) => {
    ops.push(op);
    rowKeys.push(key);
  };
  const hasLineNumbers = line.fields.some((f) => f.name === "line_number");
  rows.forEach((row, i) => {
    const changed = line.fields.filter((f) => f.name in row.typed);
    const values = Object.fromEntries(changed.map((f) => [f.name, apiValue(f, row.typed[f.name] ?? null, currency)]));
    // The server prices a saved line again if the patch clears the price and names the product.
    const product = row.item?.product as { id: string } | undefined;
    if (product && values.unit_price === null && !("product" in values)) values.product = product.id;
    if (hasLineNumbers && (reordered || !row.item) && Number(row.item?.line_number) !== i + 1)
      values.line_number = i + 1;
    if (Object.keys(values).length === 0) return;
    const target = { entity: line.name, record: row.key };
    if (!row.item) addOp(row.key, { op: "create", ...target, fields: { [document]: id, ...values } });
    else addOp(row.key, { op: "patch", ...target, etag: String(row.typed.seen ?? etagOf(row.item)), fields: values });
  });
  for (const item of items.filter((item) => draft.typed[`${item.id}.gone`])) {
    addOp(item.id, { op: "delete", entity: line.name, record: item.id, etag: String(draft.typed[`${item.id}.seen`]) });
  }
  return { ops, rowKeys };
}

const withoutUnit = (cell: string) => cell.replace(/[%\p{Sc}]|\b[A-Z]{3}\b/gu, "").trim();

// isQuantity also accepts a number that parseNumber finds ambiguous, such as 1,200.
const isQuantity = (cell: string) => /^[+-]?[.,]?\d[\d\s.,']*([A-Z]{3})?$/.test(cell);

const isNumber = (cell = "") => isQuantity(cell.replace(/\p{Sc}/gu, "").trim());

const hasValue = (row: Record<string, string>) => Object.values(row).some(Boolean);

// hasBlankDescriptions reports whether the first of the columns is empty and stands for descriptions rather than
// quantities. Without a known heading, it requires two more columns that can be the quantity and the price.
function hasBlankDescriptions(rows: string[][], heading = ""): boolean {
  if (rows.some((cells) => cells[0]) || /^(qt|quant|cant|množ)/i.test(heading)) return false;
  if (/^(desc|popis)/i.test(heading)) return true;
  const startsWithPrice = ([, first = "", second = ""]: string[]) => /\p{Sc}/u.test(first) || second.includes("%");
  return rows.some((cells) => cells.length > 2) && !rows.some(startsWithPrice);
}

// parsePastedRows parses rows copied from a spreadsheet. The first cell of a row names the product. Any text
// before the first number is the description. The numbers are quantity, price, discount and tax rate, in that order.
// An invalid number stays in its column for the user to correct. A first row that has text above a number, and no
// number itself, is a header. Only the header and empty rows are left out. If a row's values fit no field, they become
// its description. It returns undefined if the text is a single cell.
export function parsePastedRows(text: string): Record<string, string>[] | undefined {
  const rows = text.replace(/\r\n?/g, "\n").replace(/\n+$/, "").split("\n");
  if (rows.length === 1 && !text.includes("\t")) return undefined;
  const table = rows.map((row) => row.split("\t").map((cell) => cell.trim()));
  const [top = [], ...below] = table.map((row) => row.slice(1));
  const hasHeader = !top.some(isNumber) && below.some((cells) => top.some((cell, i) => cell && isNumber(cells[i])));
  const numbered = [top, ...below].filter((cells) => cells.some(isQuantity));
  const lacksDescriptions = numbered.length > 0 && hasBlankDescriptions(numbered, hasHeader ? top[0] : "");
  const isTextColumn = (i: number) =>
    (i === 0 && lacksDescriptions) || numbered.some((cells) => cells[i] && i < cells.findIndex(isQuantity));
  const parsedRows = table.map(([name = "", ...cells]): Record<string, string> => {
    const out: Record<string, string> = { name };
    let index = 0;
    cells.forEach((cell, i) => {
      if (index === 0 && (cell ? !isQuantity(cell) : isTextColumn(i))) {
        if (cell) out.description = cell;
        return;
      }
      const field = numericFields[index++];
      if (!field || !/\d/.test(cell)) return;
      out[field] = withoutUnit(cell);
      const currency = /\b[A-Z]{3}\b/.exec(cell.replace("€", " EUR ").replace("£", " GBP "))?.[0];
      if (currency && field === "unit_price") out.priced_in = currency;
    });
    return hasValue(out) ? out : { name, description: cells.filter(Boolean).join(" ") };
  });
  return (hasHeader ? parsedRows.slice(1) : parsedRows).filter(hasValue);
}
