import { i18n } from "@lingui/core";
import { ActionIcon, Group, Table, Text, TextInput } from "@mantine/core";
import { type ClipboardEvent, type KeyboardEvent, memo, type Ref, useImperativeHandle, useRef, useState } from "react";
import { flushSync } from "react-dom";
import { useEntity } from "../../api/hooks";
import { etagOf } from "../../api/records";
import type { Entity, Field, Item, Money } from "../../api/types";
import { Icon, type IconName } from "../../ui/Icon";
import { type InputValue, isEmpty, toInputValue } from "../../ui/inputValue";
import { notifySaveError } from "../../ui/notifySaveError";
import { Value } from "../../ui/Value";
import css from "./lines.module.css";
import { type Product, ProductCell } from "./ProductCell";
import { fetchProducts } from "./products";
import {
  cellValue,
  hasForeignPrice,
  isBlank,
  isUnnamed,
  numericFields,
  parsePastedRows,
  type Row,
  type Sheet as Rows,
} from "./rows";
import { TaxCell } from "./TaxCell";
import type { RunLookup } from "./useLookups";

export interface SheetHandle {
  addProduct: (product: Product) => void; // fills the first blank line, or a new one
}

interface Props {
  ref: Ref<SheetHandle>;
  lineEntity: Entity;
  currency: string;
  sheet: Rows;
  preview: Item[]; // the server's preview of the rows
  errors: Record<string, Record<string, string>>; // error messages by row key and field name
  runLookup: RunLookup;
}

export const columnsOf = (lineEntity: Entity): Field[] =>
  numericFields
    .map((name) => lineEntity.fields.find((f) => f.name === name))
    .filter((f) => f !== undefined && !f.retired) as Field[];

const amountField: Field = { id: 0, name: "amount", label: "", kind: "decimal", scale: 2, money: true };

const findCellInput = (key: string, column: string) =>
  document.querySelector<HTMLInputElement>(`[data-cell="${key}/${column}"]`);

// focusCell focuses a cell synchronously, so that it receives the next keystroke. A caller that adds or
// moves the cell must flush that update first.
export function focusCell(key: string, column: string) {
  const cell = findCellInput(key, column);
  cell?.focus();
  cell?.select();
}

const taxNamesOf = (lineEntity: Entity): string[] =>
  lineEntity.fields.find((f) => f.name === "tax_code" && !f.retired)?.options?.map((o) => o.value) ?? [];

// addLine appends a line and focuses it. If there are no named tax rates, it gets the percentage of the previous line.
export function addLine(sheet: Rows, lineEntity: Entity) {
  const last = sheet.rows.at(-1);
  const taxRateField = last && lineEntity.fields.find((f) => f.name === "tax_rate");
  const rate = taxRateField && taxNamesOf(lineEntity).length === 0 ? cellValue(last, taxRateField) : "";
  const [key = ""] = flushSync(() => sheet.add([isEmpty(rate) ? {} : { tax_rate: rate }]));
  focusCell(key, "product");
}

const maxPastedRows = 300;

// Sheet renders the editable rows of a document's lines, with keyboard navigation.
export function Sheet({ ref, lineEntity, currency, sheet, preview, errors, runLookup }: Props) {
  const fields = columnsOf(lineEntity);
  const productEntity = useEntity("product");
  const sheetRef = useRef(sheet);
  sheetRef.current = sheet;
  const hasField = (field: string) => lineEntity.fields.some((f) => f.name === field);

  // applyProduct sets a row's product. Unless the user entered a price, the server chooses it.
  const applyProduct = (row: Row, product: { id: string; title: string }, moveFocus = true) => {
    const { rows, type } = sheetRef.current;
    const hasOwnPrice = rows.find((r) => r.key === row.key)?.typed.own_price;
    type(row, "product", product);
    type(row, "description", product.title);
    if (!hasOwnPrice) type(row, "unit_price", "");
    if (moveFocus) focusCell(row.key, "quantity");
  };

  useImperativeHandle(ref, () => ({
    addProduct: (product) => {
      if (!sheet.rows.some(isBlank)) addLine(sheet, lineEntity);
      const row = sheetRef.current.rows.find(isBlank);
      if (row) applyProduct(row, product);
    },
  }));

  const paste = async (row: Row, event: ClipboardEvent) => {
    const rows = parsePastedRows(event.clipboardData.getData("text/plain"));
    if (!rows) return;
    event.preventDefault();
    if (rows.length > maxPastedRows)
      return notifySaveError(new Error(i18n.t("Paste at most {n} rows at a time.", { n: maxPastedRows })));
    const names = rows.map((r) => r.name ?? "");
    const products = await fetchProducts(productEntity, ["code", "name"], names).catch(notifySaveError);
    if (!products) return;
    const values = rows.map(({ name = "", ...cells }): Record<string, InputValue> => {
      const withCode = (code: string) => products.find((p) => p.code === code);
      const product = withCode(name) ?? products.find((p) => p.name === name) ?? withCode(name.toUpperCase());
      return {
        ...cells,
        description: cells.description ?? String(product?.name ?? name),
        ...(product && { product: { id: product.id, title: String(product.name) } }),
        pasted: true,
        unmatched: product ? "" : name,
        own_price: Boolean(cells.unit_price),
      };
    });
    const keys = flushSync(() => sheetRef.current.add(values, row));
    if (isBlank(row)) sheetRef.current.remove(row);
    focusCell(keys.at(-1) ?? "", "quantity");
  };

  const onKeyDown = (event: KeyboardEvent) => {
    const [key, column = ""] = (event.target as HTMLElement).dataset.cell?.split("/") ?? [];
    const { rows, remove, move } = sheetRef.current;
    const index = rows.findIndex((row) => row.key === key);
    const row = rows[index];
    if (!row || event.defaultPrevented) return;
    const focusRow = (to: number) => rows[to] && focusCell(rows[to].key, column);
    if (event.altKey && (event.key === "ArrowUp" || event.key === "ArrowDown")) {
      flushSync(() => move(row, event.key === "ArrowUp" ? -1 : 1));
      focusCell(row.key, column);
    } else if ((event.ctrlKey || event.metaKey) && event.key === "Delete") {
      focusRow(index + 1 < rows.length ? index + 1 : index - 1);
      remove(row);
    } else if (event.key === "Enter" && !event.ctrlKey && !event.metaKey) {
      if (index + 1 < rows.length) focusRow(index + 1);
      else if (!isBlank(row)) addLine(sheetRef.current, lineEntity);
    } else if (
      column !== "product" &&
      column !== "tax_code" &&
      (event.key === "ArrowUp" || event.key === "ArrowDown")
    ) {
      focusRow(index + (event.key === "ArrowUp" ? -1 : 1));
    } else return;
    event.preventDefault();
  };

  const handlers = { applyProduct, paste, runLookup };
  const handlersRef = useRef(handlers);
  handlersRef.current = handlers;
  return (
    <Table.Tbody onKeyDown={onKeyDown}>
      {sheet.rows.map((row, i) => (
        <SheetRow
          key={row.key}
          n={i + 1}
          row={row}
          fields={fields}
          hasAmount={hasField("amount")}
          taxNames={taxNamesOf(lineEntity)}
          previewResult={preview.find((r) => r.id === row.key)}
          currency={currency}
          errors={errors[row.key]}
          sheet={sheetRef}
          handlersRef={handlersRef}
        />
      ))}
    </Table.Tbody>
  );
}

interface RowProps {
  n: number;
  row: Row;
  fields: Field[];
  hasAmount: boolean;
  taxNames: string[];
  previewResult?: Item;
  currency: string;
  errors?: Record<string, string>;
  sheet: { current: Rows };
  handlersRef: {
    current: {
      applyProduct: (row: Row, product: { id: string; title: string }, moveFocus?: boolean) => void;
      paste: (row: Row, event: ClipboardEvent) => Promise<unknown>;
      runLookup: RunLookup;
    };
  };
}

const textOfRow = (row: Row): string => {
  const product = (row.typed.product ?? row.item?.product) as { title?: string } | null | undefined;
  return String(row.typed.description ?? row.item?.description ?? product?.title ?? "");
};

const SheetRow = memo(function SheetRow({
  n,
  row,
  fields,
  hasAmount,
  taxNames,
  previewResult,
  currency,
  errors,
  sheet,
  handlersRef,
}: RowProps) {
  const cell = (name: string) => `${row.key}/${name}`;
  const label = (name: string) => i18n.t("{name}, line {n}", { name, n });
  const cellErrors = errors ?? {};
  const [focused, setFocused] = useState(""); // the name of the field
  const product = row.typed.product === undefined ? row.item?.product : row.typed.product;
  const priced = previewResult ?? row.item; // undefined until the server has looked for a price
  const lacksPrice =
    product && priced && !priced.unit_price && fields.some((f) => f.name === "unit_price" && !cellValue(row, f));
  return (
    <Table.Tr>
      <Table.Td
        data-label={i18n.t("Product")}
        className={css.product}
        onPaste={(e) => handlersRef.current.runLookup(() => handlersRef.current.paste(row, e))}
      >
        <ProductCell
          label={label(i18n.t("Product"))}
          cell={cell("product")}
          text={textOfRow(row)}
          error={cellErrors.product ?? cellErrors.description}
          onText={(text) => {
            sheet.current.type(row, "description", text);
            if (text === "") sheet.current.type(row, "product", null);
          }}
          runLookup={(lookup) => handlersRef.current.runLookup(lookup)}
          onChoose={(product) => handlersRef.current.applyProduct(row, product)}
          onCode={(product, code) => {
            const typed = sheet.current.rows.find((r) => r.key === row.key)?.typed;
            if (typed?.description === code) handlersRef.current.applyProduct(row, product, false);
          }}
        />
        {hasForeignPrice(row, currency) && (
          <Text size="xs" c="var(--app-warning)" role="status">
            {i18n.t("This price is in {from}. Enter it in {currency}, or clear it to use the product’s price.", {
              from: String(row.typed.priced_in),
              currency,
            })}
          </Text>
        )}
        {Boolean(row.typed.pasted) && !row.typed.unmatched && isUnnamed(row) && (
          <Text size="xs" c="var(--app-warning)" role="status">
            {i18n.t(
              "This pasted row has no product or description. Unless you enter one, the line is saved without a name.",
            )}
          </Text>
        )}
        {Boolean(row.typed.unmatched) && !product && (
          <Text size="xs" c="var(--app-warning)" role="status">
            {i18n.t("No product matches “{name}”. Choose one, or keep this line as text.", {
              name: String(row.typed.unmatched),
            })}
          </Text>
        )}
        {Boolean(lacksPrice) && (
          <Text size="xs" c="var(--app-warning)" role="status">
            {currency
              ? i18n.t("This product has no price in {currency}. Enter a unit price.", { currency })
              : i18n.t("This product has no price. Enter a unit price.")}
          </Text>
        )}
      </Table.Td>
      {fields.map((f) => {
        if (f.name === "tax_rate" && taxNames.length > 0) {
          return (
            <Table.Td key={f.name} data-label={i18n.t("Tax rate")} className={css.tax}>
              <TaxCell
                label={label(i18n.t("Tax rate"))}
                cell={cell("tax_code")}
                names={taxNames}
                line={{ ...priced, ...row.typed }}
                error={cellErrors.tax_code ?? cellErrors.tax_rate}
                onChoose={(name) => {
                  sheet.current.type(row, "tax_code", name);
                  sheet.current.type(row, "tax_rate", ""); // the server sets the percentage
                }}
              />
            </Table.Td>
          );
        }
        const typed = cellValue(row, f);
        const previewPrice =
          f.name === "unit_price" ? (previewResult?.unit_price as Money | undefined)?.amount : undefined;
        // The server's price is shown but never stored in the draft, so it follows every change.
        const serverPrice = previewPrice ? String(toInputValue({ ...f, money: false }, previewPrice)) : "";
        return (
          <Table.Td key={f.name} data-label={f.label} className={css.number}>
            <TextInput
              size="xs"
              inputMode="decimal"
              autoComplete="off"
              aria-label={label(f.label)}
              data-cell={cell(f.name)}
              value={String(typed ?? "") || (focused === f.name ? "" : serverPrice)}
              placeholder={serverPrice}
              error={cellErrors[f.name]}
              onFocus={() => setFocused(f.name)}
              onBlur={() => setFocused("")}
              onChange={({ currentTarget: { value } }) => {
                sheet.current.type(row, f.name, value);
                if (f.name === "unit_price") sheet.current.type(row, "own_price", value !== "");
              }}
            />
          </Table.Td>
        );
      })}
      {hasAmount && (
        <Table.Td data-label={i18n.t("Amount")} className={css.amount}>
          <Value field={amountField} value={previewResult?.amount ?? row.item?.amount} />
        </Table.Td>
      )}
      <Table.Td className={css.tools}>
        <Group gap={2} wrap="nowrap" justify="end">
          <RowButton label={i18n.t("Move line {n} up", { n })} onClick={() => sheet.current.move(row, -1)} icon="up" />
          <RowButton
            label={i18n.t("Move line {n} down", { n })}
            onClick={() => sheet.current.move(row, 1)}
            icon="down"
          />
          <RowButton label={i18n.t("Remove line {n}", { n })} onClick={() => sheet.current.remove(row)} icon="close" />
        </Group>
      </Table.Td>
    </Table.Tr>
  );
}, areRowPropsEqual);

// areRowPropsEqual lets React skip rendering unchanged rows. It can ignore callbacks because they are
// passed through refs.
function areRowPropsEqual(a: RowProps, b: RowProps): boolean {
  const fingerprint = (p: RowProps) =>
    JSON.stringify([
      p.n,
      p.row.key,
      p.row.typed,
      p.row.item && etagOf(p.row.item),
      p.previewResult,
      p.currency,
      p.errors,
      p.taxNames,
      i18n.locale,
    ]);
  return fingerprint(a) === fingerprint(b);
}

function RowButton({ label, icon, onClick }: { label: string; icon: IconName; onClick: () => void }) {
  return (
    <ActionIcon variant="subtle" color="gray" size="sm" tabIndex={-1} aria-label={label} onClick={onClick}>
      <Icon name={icon} size={14} />
    </ActionIcon>
  );
}
