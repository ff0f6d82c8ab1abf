import { i18n } from "@lingui/core";
import { Loader } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { queryClient } from "../../api/hooks";
import { etagOf, updateRecord } from "../../api/records";
import type { Item, Money } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { childrenQuery } from "./document";
import { QuantitiesDialog } from "./QuantitiesDialog";
import { productOf } from "./returns";

interface Props {
  item: Item; // the return
  lines: Item[];
  canEdit: boolean;
  onClose: () => void;
}

const amountOf = (value: unknown) => Number((value as Money | undefined)?.amount ?? 0);

// findInvoice returns the first invoice of an order that has one of the returned products and can still be credited.
async function findInvoice(order: string, returned: Item[]) {
  const invoices = await queryClient.fetchQuery({ ...childrenQuery("invoice", "order", order), staleTime: 0 });
  for (const invoice of invoices.filter((i) => i.status === "issued" && amountOf(i.credited) < amountOf(i.total))) {
    const lines = await queryClient.fetchQuery(childrenQuery("invoice_line", "invoice", invoice.id));
    if (lines.some((line) => returned.some((r) => productOf(r) === productOf(line)))) return { invoice, lines };
  }
  return null;
}

// CreditReturn creates a credit note for the items of a return. It links the return to it if the user may edit the return.
export function CreditReturn({ item, lines, canEdit, onClose }: Props) {
  const order = typeof item.order === "string" ? item.order : (item.order as { id: string }).id;
  const { data, error } = useQuery({
    queryKey: ["invoice of return", item.id],
    queryFn: () => findInvoice(order, lines),
    gcTime: 0,
  });
  if (error || data === null)
    return <ErrorAlert error={error ?? i18n.t("There is no invoice for these items that can still be credited.")} />;
  if (!data) return <Loader size="xs" />;
  return (
    <QuantitiesDialog
      document="invoice"
      item={data.invoice}
      lines={data.lines}
      action="credit"
      returned={lines}
      onCreated={canEdit ? (id) => updateRecord(item.entity, item.id, etagOf(item), { credit_note: id }) : undefined}
      onClose={onClose}
    />
  );
}
