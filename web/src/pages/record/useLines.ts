import { i18n } from "@lingui/core";
import { useState } from "react";
import { Problem } from "../../api/client";
import { useMutationPreview } from "../../api/preview";
import type { Op } from "../../api/records";
import type { Entity, Item } from "../../api/types";
import type { DraftState } from "../../ui/draft";
import { serverErrors } from "../../ui/form/errors";
import { invalidNumberMessage } from "../../ui/inputValue";
import { describeShortfall } from "../../ui/OrderShortfall";
import { hasForeignPrice, invalidFields, opsOf, type Row, type Sheet, sheetOf } from "./rows";
import { columnsOf } from "./Sheet";

type RowErrors = Record<string, Record<string, string>>; // by row key and field name; [""][""] holds an error that is not about one row

export interface LinesState {
  sheet: Sheet;
  ops: Op[];
  preview: Item[];
  documentPreview?: Item; // preview of the document after saving
  approval?: string; // if the order would need approval, its shortfall in stock or credit
  previewError?: string; // why the server rejected the preview
  errors: RowErrors;
  validate: () => boolean; // returns false if a cell is invalid
  showError: (error: unknown) => void; // shows a server error on the row that caused it
}

interface Options {
  document: Entity;
  id: string;
  line: Entity;
  currency: string;
  status: string;
  items: Item[];
  draft: DraftState;
  documentOps?: Op[];
  canPreview?: boolean; // false while a new document is incomplete
}

const noOps: Op[] = [];

// useLines edits a document's lines. The server previews the totals, so the client has no rounding or tax
// logic.
export function useLines({
  document,
  id,
  line,
  currency,
  status,
  items,
  draft,
  documentOps = noOps,
  canPreview = true,
}: Options): LinesState {
  const [errors, setErrors] = useState<RowErrors>({});
  const sheet = sheetOf(items, draft, currency);
  const fields = columnsOf(line);
  const { ops, rowKeys } = opsOf({ document: document.name, id, line, currency }, items, draft);
  const invalidRowKeys = new Set(
    sheet.rows.filter((row) => invalidFields(row, fields, currency).length > 0).map((row) => row.key),
  );
  const validOps = ops.filter((_, i) => !invalidRowKeys.has(rowKeys[i] ?? ""));
  const hasOps = documentOps.length + validOps.length > 0;
  const preview = useMutationPreview(canPreview && hasOps ? [...documentOps, ...validOps] : undefined);

  // Confirming an order reserves stock and checks credit. Preview the confirmation to warn about a shortfall early.
  const confirmOp: Op = { op: "patch", entity: "order", record: id, fields: { status: "confirmed" } };
  const canConfirm = document.name === "order" && ["draft", "open"].includes(status) && items.length + ops.length > 0;
  const confirmationPreview = useMutationPreview(
    canPreview && canConfirm ? [...documentOps, ...validOps, confirmOp] : undefined,
  );
  const orderAwaitingApproval = [...confirmationPreview.records, ...preview.records].find(
    (r) => r.id === id && r.approval === "waiting",
  );
  const shortfall = confirmationPreview.shortfall ?? preview.shortfall;

  const validate = () => {
    const invalid = sheet.rows.flatMap((row): [string, Record<string, string>][] => {
      const names = ops.some((_, i) => rowKeys[i] === row.key) ? invalidFields(row, fields, currency) : [];
      return names.length
        ? [
            [
              row.key,
              Object.fromEntries(
                names.map((name) => [
                  name,
                  name === "unit_price" && hasForeignPrice(row, currency)
                    ? i18n.t("Enter the price in {currency}.", { currency })
                    : errorMessage(row, name),
                ]),
              ),
            ],
          ]
        : [];
    });
    setErrors(Object.fromEntries(invalid));
    const [first] = invalid;
    if (first)
      window.document.querySelector<HTMLElement>(`[data-cell="${first[0]}/${Object.keys(first[1])[0]}"]`)?.focus();
    return !first;
  };
  const showError = (error: unknown) => {
    const [, opIndex, field = "product"] = (error instanceof Problem && /^ops\[(\d+)\] ?(\w+)?/.exec(error.item)) || [];
    const row = opIndex === undefined ? undefined : rowKeys[Number(opIndex) - documentOps.length];
    if (row) setErrors({ [row]: { [field]: (error as Problem).text } });
    else setErrors({ "": { "": Object.values(serverErrors(document, error)).join(" ") } });
  };
  return {
    sheet,
    ops,
    preview: preview.records,
    documentPreview: preview.records.find((r) => r.id === id),
    approval:
      orderAwaitingApproval &&
      (shortfall ? describeShortfall(shortfall) : String(orderAwaitingApproval.shortfall ?? "")),
    previewError:
      preview.error instanceof Problem && preview.error.code !== "unreachable" ? preview.error.message : undefined,
    errors,
    validate,
    showError,
  };
}

const errorMessage = (row: Row, name: string): string =>
  name === "quantity" && !row.typed.quantity
    ? i18n.t("This field is required.")
    : name === "discount" || name === "tax_rate"
      ? i18n.t("Enter a number from 0 to 100.")
      : invalidNumberMessage();
