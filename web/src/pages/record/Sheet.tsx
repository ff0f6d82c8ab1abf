import { i18n } from "@lingui/core";
import { ActionIcon, Group, Table, Text, TextInput } from "@mantine/core";
import { type ClipboardEvent, type KeyboardEvent, memo, useRef } from "react";
import { flushSync } from "react-dom";
import { get, page } from "../../api/client";
import { type Op, tokenOf } from "../../api/records";
import { tryOut } from "../../api/trial";
import type { Entity, Field, Item, Money } from "../../api/types";
import { isEmpty, type Typed, typedOf } from "../../ui/entry";
import { Value } from "../../ui/Value";
import css from "./lines.module.css";
import { ProductCell } from "./ProductCell";
import { isBlank, numbers, pasted, type Row, type Sheet as Rows, typedIn } from "./rows";

interface Props {
  line: Entity;
  document: string;
  id: string;
  currency: string;
  before: Op[]; // what makes the document, if it is not saved yet
  sheet: Rows;
  trial: Item[]; // what the node makes of the rows
  faults: Record<string, Record<string, string>>; // by row and field
}

export const columnsOf = (line: Entity): Field[] =>
  numbers
    .map((name) => line.fields.find((f) => f.name === name))
    .filter((f) => f !== undefined && !f.retired) as Field[];

export const headOf = (field: Field): string => (field.name === "discount" ? i18n.t("Discount (%)") : field.label);

const amount: Field = { id: 0, name: "amount", label: "", kind: "decimal", scale: 2, money: true };

const cellOf = (key: string, column: string) =>
  document.querySelector<HTMLInputElement>(`[data-cell="${key}/${column}"]`);

// focusOn moves to a cell at once, so that the next key goes there. Who makes or moves the cell flushes that first.
export function focusOn(key: string, column: string) {
  const cell = cellOf(key, column);
  cell?.focus();
  cell?.select();
}

// addLine begins a line at the end, with the tax of the one before, and goes there.
export function addLine(sheet: Rows, line: Entity) {
  const last = sheet.rows.at(-1);
  const tax = last && line.fields.find((f) => f.name === "tax_rate");
  const rate = tax ? typedIn(last, tax) : "";
  const [key = ""] = flushSync(() => sheet.add([isEmpty(rate) ? {} : { tax_rate: rate }]));
  focusOn(key, "product");
}

// Sheet is the rows of a document's lines as one types through them.
export function Sheet({ line, document: name, id, currency, before, sheet, trial, faults }: Props) {
  const fields = columnsOf(line);
  const latest = useRef(sheet);
  latest.current = sheet;
  const has = (field: string) => line.fields.some((f) => f.name === field);

  // choose takes over what the product says. A price of the customer's price list is the node's to add, so that
  // it follows the quantity.
  const choose = async (row: Row, product: { id: string; title: string }) => {
    latest.current.type(row, "product", product);
    latest.current.type(row, "description", product.title);
    focusOn(row.key, "quantity");
    if (!has("unit_price")) return;
    const fields = { [name]: id, product: product.id, quantity: "1" };
    const [known, tried] = await Promise.all([
      get(`product/${product.id}`, { fields: "unit_price" }).catch(() => undefined),
      tryOut([...before, { op: "create", entity: line.name, fields }]).catch(() => []),
    ]);
    const listed = tried.find((r) => r.entity === line.name)?.unit_price as Money | undefined;
    const price = listed ?? (known?.unit_price as Money | undefined);
    const now = latest.current.rows.find((r) => r.key === row.key);
    if (now?.typed.product !== product || now.typed.unit_price !== row.typed.unit_price) return; // changed meanwhile
    const fits = price && !(listed && !row.item) && (!currency || price.currency === currency);
    const typed = fits ? typedOf({ ...amount, money: false }, price.amount) : "";
    flushSync(() => latest.current.type(now, "unit_price", typed));
    const cell = cellOf(row.key, "unit_price");
    if (cell === document.activeElement) cell?.select(); // what is typed next replaces it
  };

  const paste = async (row: Row, event: ClipboardEvent) => {
    const rows = pasted(event.clipboardData.getData("text/plain"));
    if (!rows) return;
    event.preventDefault();
    const texts = JSON.stringify(rows.slice(0, 300).map((r) => r.name));
    const found = await page("product", {
      filter: `code in ${texts} || name in ${texts}`,
      fields: "code,name,unit_price",
      limit: 500,
    }).catch(() => ({ items: [] as Item[] }));
    const values = rows.slice(0, 300).map(({ name = "", rest: _, ...cells }): Record<string, Typed> => {
      const product = found.items.find((p) => p.code === name) ?? found.items.find((p) => p.name === name);
      const price = product?.unit_price as Money | undefined;
      return {
        ...cells,
        description: cells.description ?? String(product?.name ?? name),
        ...(product && { product: { id: product.id, title: String(product.name) } }),
        ...(price &&
          !cells.unit_price &&
          price.currency === currency && { unit_price: typedOf({ ...amount, money: false }, price.amount) }),
      };
    });
    const keys = flushSync(() => latest.current.add(values, row));
    if (isBlank(row)) latest.current.remove(row);
    focusOn(keys.at(-1) ?? "", "quantity");
  };

  const onKeyDown = (event: KeyboardEvent) => {
    const [key, column = ""] = (event.target as HTMLElement).dataset.cell?.split("/") ?? [];
    const { rows, remove, move } = latest.current;
    const at = rows.findIndex((row) => row.key === key);
    const row = rows[at];
    if (!row || event.defaultPrevented) return;
    const go = (to: number) => rows[to] && focusOn(rows[to].key, column);
    if (event.altKey && (event.key === "ArrowUp" || event.key === "ArrowDown")) {
      flushSync(() => move(row, event.key === "ArrowUp" ? -1 : 1));
      focusOn(row.key, column);
    } else if ((event.ctrlKey || event.metaKey) && event.key === "Delete") {
      go(at + 1 < rows.length ? at + 1 : at - 1);
      remove(row);
    } else if (event.key === "Enter" && !event.ctrlKey && !event.metaKey) {
      if (at + 1 < rows.length) go(at + 1);
      else if (!isBlank(row)) addLine(latest.current, line);
    } else if (column !== "product" && (event.key === "ArrowUp" || event.key === "ArrowDown")) {
      go(at + (event.key === "ArrowUp" ? -1 : 1));
    } else return;
    event.preventDefault();
  };

  const doing = { choose, paste };
  const act = useRef(doing);
  act.current = doing;
  return (
    <Table.Tbody onKeyDown={onKeyDown}>
      {sheet.rows.map((row, i) => (
        <SheetRow
          key={row.key}
          n={i + 1}
          row={row}
          fields={fields}
          tried={trial.find((r) => r.id === row.key)}
          currency={currency}
          faults={faults[row.key]}
          sheet={latest}
          act={act}
        />
      ))}
    </Table.Tbody>
  );
}

interface RowProps {
  n: number;
  row: Row;
  fields: Field[];
  tried?: Item;
  currency: string;
  faults?: Record<string, string>;
  sheet: { current: Rows };
  act: {
    current: {
      choose: (row: Row, product: { id: string; title: string }) => void;
      paste: (row: Row, event: ClipboardEvent) => void;
    };
  };
}

const textOfRow = (row: Row): string => {
  const product = (row.typed.product ?? row.item?.product) as { title?: string } | null | undefined;
  return String(row.typed.description ?? row.item?.description ?? product?.title ?? "");
};

const SheetRow = memo(function SheetRow({ n, row, fields, tried, faults, sheet, act }: RowProps) {
  const cell = (name: string) => `${row.key}/${name}`;
  const label = (name: string) => i18n.t("{name}, line {n}", { name, n });
  const wrong = faults ?? {};
  return (
    <Table.Tr>
      <Table.Td data-label={i18n.t("Product")} className={css.what} onPaste={(e) => act.current.paste(row, e)}>
        <ProductCell
          label={label(i18n.t("Product"))}
          cell={cell("product")}
          text={textOfRow(row)}
          error={wrong.product ?? wrong.description}
          onText={(text) => {
            sheet.current.type(row, "description", text);
            if (text === "") sheet.current.type(row, "product", null);
          }}
          onChoose={(product) => act.current.choose(row, product)}
        />
      </Table.Td>
      {fields.map((f) => {
        const typed = typedIn(row, f);
        const given = f.name === "unit_price" ? (tried?.unit_price as Money | undefined)?.amount : undefined;
        return (
          <Table.Td key={f.name} data-label={headOf(f)} className={css.number}>
            <TextInput
              size="xs"
              inputMode="decimal"
              autoComplete="off"
              aria-label={label(headOf(f))}
              data-cell={cell(f.name)}
              value={String(typed ?? "")}
              placeholder={given && String(typedOf({ ...f, money: false }, given))}
              error={wrong[f.name]}
              onChange={(e) => sheet.current.type(row, f.name, e.currentTarget.value)}
            />
          </Table.Td>
        );
      })}
      <Table.Td data-label={i18n.t("Amount")} className={css.amount}>
        <Value field={amount} value={tried?.amount ?? row.item?.amount} />
      </Table.Td>
      <Table.Td className={css.tools}>
        <Group gap={2} wrap="nowrap" justify="end">
          <Tool label={i18n.t("Move line {n} up", { n })} onClick={() => sheet.current.move(row, -1)}>
            ↑
          </Tool>
          <Tool label={i18n.t("Move line {n} down", { n })} onClick={() => sheet.current.move(row, 1)}>
            ↓
          </Tool>
          <Tool label={i18n.t("Remove line {n}", { n })} onClick={() => sheet.current.remove(row)}>
            ×
          </Tool>
        </Group>
      </Table.Td>
    </Table.Tr>
  );
}, same);

// same spares the rows that nobody types in: their callbacks go over refs.
function same(a: RowProps, b: RowProps): boolean {
  const told = (p: RowProps) =>
    JSON.stringify([p.n, p.row.key, p.row.typed, p.row.item && tokenOf(p.row.item), p.tried, p.faults, i18n.locale]);
  return told(a) === told(b);
}

function Tool({ label, onClick, children }: { label: string; onClick: () => void; children: string }) {
  return (
    <ActionIcon variant="subtle" color="gray" size="sm" tabIndex={-1} aria-label={label} onClick={onClick}>
      <Text span aria-hidden="true">
        {children}
      </Text>
    </ActionIcon>
  );
}
