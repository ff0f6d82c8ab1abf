import { i18n } from "@lingui/core";
import { Alert, Button, Group, Modal, Stack } from "@mantine/core";
import { type FormEvent, useState } from "react";
import { queries, useEntity } from "../../api/hooks";
import { createOnce, newID } from "../../api/records";
import type { Item } from "../../api/types";
import { isEmpty, localMinute, sent, type Typed, typedOf } from "../../ui/entry";
import { Input } from "../../ui/Input";
import { fieldsOf } from "./Fields";
import { type Faults, faultsBy, faultsOf } from "./faults";

// Payment enters money that came in for an invoice: all that is open, unless somebody says less.
export function Payment({ invoice, onClose }: { invoice: Item; onClose: () => void }) {
  const payment = useEntity("payment");
  const fields = payment ? fieldsOf(payment, ["amount", "payment_date", "method", "reference"]) : [];
  const given: Record<string, unknown> = {
    amount: invoice.balance,
    payment_date: localMinute(new Date()).slice(0, 10),
  };
  const [typed, setTyped] = useState<Record<string, Typed>>({});
  const [id] = useState(newID);
  const [faults, setFaults] = useState<Faults>({});
  const [saving, setSaving] = useState(false);
  if (!payment) return null;
  const all = Object.fromEntries(fields.map((f) => [f.name, typed[f.name] ?? typedOf(f, given[f.name])]));

  const save = async (event: FormEvent) => {
    event.preventDefault();
    const wrong = faultsOf(fields, all);
    setFaults(wrong);
    if (Object.keys(wrong).length > 0 || saving) return;
    setSaving(true);
    try {
      const filled = fields.filter((f) => !isEmpty(all[f.name] ?? null));
      const values = Object.fromEntries(filled.map((f) => [f.name, sent(f, all[f.name] ?? null)]));
      await createOnce(payment, id, { invoice: invoice.id, ...values });
      await queries.invalidateQueries({ queryKey: ["item", "invoice", invoice.id] });
      queries.invalidateQueries({ queryKey: ["list", "payment"] });
      onClose();
    } catch (error) {
      setFaults(faultsBy(payment, error));
      setSaving(false);
    }
  };

  return (
    <Modal
      opened
      onClose={onClose}
      title={i18n.t("What was paid?")}
      closeButtonProps={{ "aria-label": i18n.t("Close") }}
    >
      <form onSubmit={save} noValidate>
        <Stack gap="sm">
          {fields.map((f, i) => (
            <div key={f.name} data-autofocus={i === 0 || undefined}>
              <Input
                field={f}
                typed={all[f.name] ?? null}
                onType={(value) => setTyped({ ...typed, [f.name]: value })}
                error={faults[f.name]}
              />
            </div>
          ))}
          {faults[""] && (
            <Alert color="red" role="alert">
              {faults[""]}
            </Alert>
          )}
          <Group justify="end">
            <Button variant="default" onClick={onClose}>
              {i18n.t("Cancel")}
            </Button>
            <Button type="submit" loading={saving}>
              {i18n.t("Enter the payment")}
            </Button>
          </Group>
        </Stack>
      </form>
    </Modal>
  );
}
