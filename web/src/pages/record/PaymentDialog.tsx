import { i18n } from "@lingui/core";
import { Button, Group, Modal, Stack } from "@mantine/core";
import { type FormEvent, useState } from "react";
import { queryClient, useEntity } from "../../api/hooks";
import { createOrUpdate, newID } from "../../api/records";
import type { Item, Money } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { type FieldErrors, serverErrors, validateFields } from "../../ui/form/errors";
import { overpaymentCheck } from "../../ui/form/overpayment";
import { Input } from "../../ui/Input";
import { type InputValue, isEmpty, toApiValue, toDateTimeLocal, toInputValue } from "../../ui/inputValue";
import { fieldsNamed } from "../../ui/labels";

interface Props {
  invoice: Item;
  refund: boolean; // the user enters a positive amount, which is stored as a negative payment
  onClose: () => void;
}

const negate = ({ amount, currency }: Money): Money => ({
  amount: amount.startsWith("-") ? amount.slice(1) : `-${amount}`,
  currency,
});

// PaymentDialog records a payment or a refund for an invoice. The amount defaults to the balance due.
export function PaymentDialog({ invoice, refund, onClose }: Props) {
  const paymentEntity = useEntity("payment");
  const fields = paymentEntity ? fieldsNamed(paymentEntity, ["amount", "payment_date", "method", "reference"]) : [];
  const due = refund ? negate(invoice.balance as Money) : invoice.balance;
  const defaults: Record<string, unknown> = {
    amount: due,
    payment_date: toDateTimeLocal(new Date()).slice(0, 10),
  };
  const [typed, setTyped] = useState<Record<string, InputValue>>({});
  const [id] = useState(newID);
  const [errors, setErrors] = useState<FieldErrors>({});
  const [saving, setSaving] = useState(false);
  const [checkOverpayment] = useState(overpaymentCheck);
  if (!paymentEntity) return null;
  const inputs = Object.fromEntries(fields.map((f) => [f.name, typed[f.name] ?? toInputValue(f, defaults[f.name])]));

  const save = async (event: FormEvent) => {
    event.preventDefault();
    const invalid = validateFields(fields, inputs);
    setErrors(invalid);
    if (Object.keys(invalid).length > 0 || saving) return;
    setSaving(true);
    try {
      const filledFields = fields.filter((f) => !isEmpty(inputs[f.name] ?? null));
      const values = Object.fromEntries(filledFields.map((f) => [f.name, toApiValue(f, inputs[f.name] ?? null)]));
      const amount = values.amount as Money;
      const warning =
        refund && Number(amount.amount) <= 0
          ? i18n.t("Enter the refund as a positive amount.")
          : checkOverpayment(amount, due);
      if (warning) {
        setErrors({ amount: warning });
        return setSaving(false);
      }
      await createOrUpdate(paymentEntity, id, {
        invoice: invoice.id,
        ...values,
        amount: refund ? negate(amount) : amount,
      });
      await queryClient.invalidateQueries({ queryKey: ["item", "invoice", invoice.id] });
      queryClient.invalidateQueries({ queryKey: ["list", "payment"] });
      onClose();
    } catch (error) {
      setErrors(serverErrors(paymentEntity, error));
      setSaving(false);
    }
  };

  return (
    <Modal
      opened
      onClose={onClose}
      title={refund ? i18n.t("Record refund") : i18n.t("Record payment")}
      closeButtonProps={{ "aria-label": i18n.t("Close") }}
    >
      <form onSubmit={save} noValidate>
        <Stack gap="sm">
          {fields.map((f) => (
            <Input
              key={f.name}
              field={{ ...f, options: f.options?.filter((o) => o.value !== "moved_credit") }}
              value={inputs[f.name] ?? null}
              onChange={(value) => setTyped({ ...typed, [f.name]: value })}
              error={errors[f.name]}
            />
          ))}
          <ErrorAlert error={errors[""]} />
          <Group justify="end">
            <Button variant="default" onClick={onClose}>
              {i18n.t("Cancel")}
            </Button>
            <Button type="submit" loading={saving}>
              {refund ? i18n.t("Save refund") : i18n.t("Save payment")}
            </Button>
          </Group>
        </Stack>
      </form>
    </Modal>
  );
}
