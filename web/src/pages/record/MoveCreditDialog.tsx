import { i18n } from "@lingui/core";
import { Select, Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { queryClient, useEntity } from "../../api/hooks";
import { createAll, newID } from "../../api/records";
import type { Item, Money } from "../../api/types";
import { fetchAll } from "../../api/users";
import { isoDate } from "../../ui/dates";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { Input } from "../../ui/Input";
import { fieldsNamed } from "../../ui/labels";
import { formatMoney } from "../../ui/Value";

// MoveCreditDialog pays another invoice of the customer with what was overpaid on this one. It records a refund and a
// payment of the same amount in one edit, so the customer's balance does not change. Their method tells reports that no
// money was received.
export default function MoveCreditDialog({ invoice, onClose }: { invoice: Item; onClose: () => void }) {
  const { amount: balance, currency } = invoice.balance as Money;
  const link = invoice.account as string | { id: string };
  const account = typeof link === "string" ? link : link.id;
  const open = `status == "issued" && balance > 0 && balance.currency == "${currency}"`;
  const filter = `account == "${account}" && ${open}`;
  const { data: targets, error } = useQuery({
    queryKey: ["list", "invoice", "unpaid", filter],
    queryFn: ({ signal }) => fetchAll("invoice", { filter, fields: "number,balance", sort: "invoice_date" }, signal),
  });
  const [chosen, setChosen] = useState<string | null>(null);
  const paymentEntity = useEntity("payment");
  const [dateField] = paymentEntity ? fieldsNamed(paymentEntity, ["payment_date"]) : [];
  const [day, setDay] = useState(() => isoDate(new Date()));
  const [refundID] = useState(newID);
  const [paymentID] = useState(newID);
  const target = targets?.find((t) => t.id === chosen) ?? targets?.[0];
  const credit = balance.replace("-", "");
  const due = (target?.balance as Money | undefined)?.amount ?? "0";
  const amount = Number(due) < Number(credit) ? due : credit;
  const none = i18n.t("This customer has no unpaid invoice in {currency}.", { currency });
  const move = async () => {
    if (!target) throw new Error(none);
    const numbers = { from: String(invoice.number), to: String(target.number) };
    const reference = i18n.t("Credit moved from {from} to {to}", numbers);
    const payment = (record: string, on: Item, signed: string) => ({
      entity: "payment",
      record,
      fields: {
        invoice: on.id,
        amount: { amount: signed, currency },
        payment_date: day || null,
        method: "moved_credit",
        reference,
      },
    });
    await createAll("payment.create", [payment(refundID, invoice, `-${amount}`), payment(paymentID, target, amount)]);
    queryClient.invalidateQueries({ queryKey: ["list"] });
    queryClient.invalidateQueries({ queryKey: ["item", "invoice"] });
  };
  return (
    <ActionDialog title={i18n.t("Move credit")} label={i18n.t("Move credit")} action={move} onClose={onClose}>
      <ErrorAlert error={error} />
      {targets?.length === 0 && <Text size="sm">{none}</Text>}
      {targets && target && (
        <>
          <Select
            label={i18n.t("Invoice")}
            allowDeselect={false}
            data={targets.map((t) => ({ value: t.id, label: `${t.number} · ${formatMoney(t.balance as Money)}` }))}
            value={target.id}
            onChange={setChosen}
          />
          {dateField && <Input field={dateField} value={day} onChange={(value) => setDay(String(value ?? ""))} />}
          <Text size="sm">{`${i18n.t("Amount")}: ${formatMoney({ amount, currency })}`}</Text>
        </>
      )}
    </ActionDialog>
  );
}
