import { i18n } from "@lingui/core";
import { Loader } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { fetchPage } from "../../api/client";
import { useEntity } from "../../api/hooks";
import type { Item } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { QuantitiesDialog } from "./QuantitiesDialog";
import { productOf } from "./returns";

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
      const numberOf = (line: Item) => (line.invoice as { title?: string }).title ?? "";
      return items
        .filter((line) => lines.some((returned) => productOf(returned) === productOf(line)))
        .toSorted((a, b) => numberOf(a).localeCompare(numberOf(b)));
    },
    gcTime: 0,
  });
  if (error || data?.length === 0)
    return <ErrorAlert error={error ?? i18n.t("There is no invoice for these items that can still be credited.")} />;
  if (!data) return <Loader size="xs" />;
  return (
    <QuantitiesDialog
      document="return_order"
      item={item}
      lines={data}
      action="credit"
      returned={lines}
      onClose={onClose}
    />
  );
}
