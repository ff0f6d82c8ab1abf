import { i18n } from "@lingui/core";
import { Loader } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { fetchPage } from "../../api/client";
import { useEntity } from "../../api/hooks";
import type { Item, Money } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { QuantitiesDialog } from "./QuantitiesDialog";
import { invoiceOf, productOf } from "./returns";

// useCreditedLines fetches the lines of a received return's credit notes. It has no data for any other record, or if the
// user cannot see credit notes.
export function useCreditedLines(entity: string, item: Item) {
  const filter = `credit_note.return_order == "${item.id}" && credit_note.status != "void"`;
  const seesCredits = useEntity("credit_note_line") !== undefined;
  return useQuery({
    queryKey: ["list", "credit_note_line", "of return", item.id],
    queryFn: ({ signal }) => fetchPage("credit_note_line", { filter, limit: 1000, expand: "*" }, signal),
    gcTime: 0, // never start from outdated quantities
    enabled: seesCredits && entity === "return_order" && item.status === "received",
  });
}

// fetchRefundableFreight returns the freight of the invoices that none of their credit notes has refunded, by invoice ID.
async function fetchRefundableFreight(ids: string[], signal: AbortSignal): Promise<Record<string, Money>> {
  if (ids.length === 0) return {};
  const list = JSON.stringify([...new Set(ids)]);
  const [invoices, notes] = await Promise.all([
    fetchPage("invoice", { filter: `id in ${list}`, limit: 1000 }, signal),
    fetchPage("credit_note", { filter: `invoice in ${list} && status != "void"`, limit: 1000, expand: "*" }, signal),
  ]);
  const hasFreight = (doc: Item) => Number((doc.freight as Money | undefined)?.amount ?? 0) > 0;
  const refunded = notes.items.filter(hasFreight).map((note) => invoiceOf(note).id);
  const refundable = invoices.items.filter((invoice) => hasFreight(invoice) && !refunded.includes(invoice.id));
  return Object.fromEntries(refundable.map((invoice) => [invoice.id, invoice.freight as Money]));
}

interface Props {
  item: Item; // the return
  lines: Item[]; // what is left to credit
  onClose: () => void;
}

// CreditReturn credits the items of a return, with one credit note for each invoice that billed them.
export function CreditReturn({ item, lines, onClose }: Props) {
  const order = typeof item.order === "string" ? item.order : (item.order as { id: string }).id;
  const { data, error } = useQuery({
    queryKey: ["invoice lines of return", item.id],
    queryFn: async ({ signal }) => {
      // An invoice for several orders links only to their lines, and an imported one may link only to its order.
      const billsOrder = `order_line.order == "${order}" || order_line == null && invoice.order == "${order}"`;
      const filter = `(${billsOrder}) && invoice.status == "issued" && invoice.payment_status != "credited"`;
      const { items } = await fetchPage("invoice_line", { filter, limit: 1000, expand: "*" }, signal);
      const numberOf = (line: Item) => invoiceOf(line).title ?? "";
      const billed = items
        .filter((line) => lines.some((returned) => productOf(returned) === productOf(line)))
        .toSorted((a, b) => numberOf(a).localeCompare(numberOf(b)));
      const invoices = billed.map((line) => invoiceOf(line).id);
      return { billed, freight: await fetchRefundableFreight(invoices, signal) };
    },
    gcTime: 0,
  });
  if (error || data?.billed.length === 0)
    return <ErrorAlert error={error ?? i18n.t("There is no invoice for these items that can still be credited.")} />;
  if (!data) return <Loader size="xs" />;
  return (
    <QuantitiesDialog
      document="return_order"
      item={item}
      lines={data.billed}
      action="credit"
      returned={lines}
      refundableFreight={data.freight}
      onClose={onClose}
    />
  );
}
