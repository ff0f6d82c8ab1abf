import { i18n } from "@lingui/core";
import { Button, Checkbox, Group, Loader, Modal, SimpleGrid, Stack, Table, Text, TextInput } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import { type FormEvent, useState } from "react";
import { api, fetchPage } from "../../api/client";
import { useCanCreate } from "../../api/currentUser";
import { fetchItem, queryClient, useEntity } from "../../api/hooks";
import { createdKey, mutate, newID, type Op } from "../../api/records";
import type { Field, Item, Money } from "../../api/types";
import { ClockWarning } from "../../ui/ClockWarning";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { type FieldErrors, validateFields } from "../../ui/form/errors";
import { Input } from "../../ui/Input";
import {
  type InputValue,
  invalidNumberMessage,
  isEmpty,
  localizeDecimal,
  parseNumber,
  toApiValue,
  toDateTimeLocal,
  toInputValue,
} from "../../ui/inputValue";
import { colon, fieldsNamed } from "../../ui/labels";
import { formatMoney } from "../../ui/Value";
import { IssueWarnings, useIssueWarnings } from "./IssueWarnings";
import { PaymentDialog } from "./PaymentDialog";
import { invoiceOf, returnable, spread } from "./returns";
import type { Action } from "./steps";

// QuantityAction is an action that can apply to part of each line's quantity.
type QuantityAction = Extract<Action, "ship" | "invoice" | "credit" | "return">;

interface ActionSpec {
  creates: string;
  title: () => string;
  submitLabel: () => string;
  dateField: string; // starts as today
  promptFields: string[]; // fields to prompt for on the new document
  remaining: (line: Item, creditLines: Item[]) => number; // the line's default quantity
}

const toNumber = (value: unknown) => Number(value ?? 0);

// remainder returns what is left of a line's quantity, which is negative for returned goods.
function remainder(line: Item, used: unknown): number {
  const rest = Number((toNumber(line.quantity) - toNumber(used)).toFixed(9));
  return rest * toNumber(line.quantity) > 0 ? rest : 0;
}

const creditedQuantity = (line: Item, creditLines: Item[]) =>
  creditLines
    .filter((c) => (c.invoice_line as { id: string } | undefined)?.id === line.id)
    .reduce((sum, c) => sum + toNumber(c.quantity), 0);

// useEarlierLines fetches the lines of the credit notes of invoices, or of the returns of an order, except void and
// canceled ones.
function useEarlierLines(action: QuantityAction, ids: string[]) {
  const list = JSON.stringify(ids);
  const [entity, filter] =
    action === "credit"
      ? ["credit_note_line", `credit_note.invoice in ${list} && credit_note.status != "void"`]
      : ["return_order_line", `return_order.order in ${list} && return_order.status != "cancelled"`];
  return useQuery({
    queryKey: ["list", entity, "earlier", list],
    queryFn: ({ signal }) => fetchPage(entity, { filter, limit: 1000, expand: "*" }, signal),
    gcTime: 0, // never start from outdated quantities
    enabled: action === "credit" || action === "return",
  });
}

const specs: Record<QuantityAction, ActionSpec> = {
  ship: {
    creates: "shipment",
    dateField: "shipped_date",
    title: () => i18n.t("Items to ship"),
    submitLabel: () => i18n.t("Create shipment"),
    promptFields: ["carrier", "tracking_number", "packages"],
    remaining: (line) => Math.max(0, remainder(line, line.shipped)),
  },
  invoice: {
    creates: "invoice",
    dateField: "invoice_date",
    title: () => i18n.t("Items to invoice"),
    submitLabel: () => i18n.t("Issue invoice"),
    promptFields: ["due_date"],
    remaining: (line) => remainder(line, line.invoiced),
  },
  credit: {
    creates: "credit_note",
    dateField: "credit_date",
    title: () => i18n.t("Items to credit"),
    submitLabel: () => i18n.t("Issue credit note"),
    promptFields: ["reason", "description"],
    remaining: (line, creditLines) => remainder(line, creditedQuantity(line, creditLines)),
  },
  return: {
    creates: "return_order",
    dateField: "return_date",
    title: () => i18n.t("Items to return"),
    submitLabel: () => i18n.t("Create return"),
    promptFields: ["reason", "tracking_number"],
    remaining: () => 0,
  },
};

interface Props {
  document: string;
  item: Item;
  lines: Item[];
  action: QuantityAction;
  returned?: Item[]; // if item is a return, its lines to credit; lines are then those of the order's invoices
  refundableFreight?: Record<string, Money>; // for a return, by invoice ID
  unbilledFreight?: Money; // added to the order since its last invoice
  onClose: () => void;
}

const dateField: Field = { id: 0, name: "date", label: "", kind: "date" };

const titleOfLine = (line: Item) =>
  String(line.description ?? (line.product as { title?: string } | undefined)?.title ?? line.line_number);

// QuantitiesDialog asks how much of each line goes into the next document. An empty cell means none.
// An invoice without lines is credited in full.
export function QuantitiesDialog(props: Props) {
  const { document, item, lines, action, returned, refundableFreight = {}, unbilledFreight, onClose } = props;
  const spec = specs[action];
  const targetEntity = useEntity(spec.creates);
  const navigate = useNavigate();
  const eligibleLines = lines.filter((line) => action !== "return" || line.product);
  const [quantities, setQuantities] = useState<Record<string, string>>({}); // by line ID; only those that the user edited
  const sourceOf = (line: Item) => (returned ? invoiceOf(line).id : item.id);
  const nameOf = (line: Item) => titleOfLine(line) + (returned ? ` (${invoiceOf(line).title ?? ""})` : "");
  const earlier = useEarlierLines(action, returned ? [...new Set(lines.map(sourceOf))] : [item.id]);
  const earlierLines = earlier.data?.items ?? [];
  const remainingOf = (line: Item) => spec.remaining(line, earlierLines);
  const suggested = returned && spread(returned, lines, remainingOf);
  const defaultOf = (line: Item) =>
    earlier.error ? "" : localizeDecimal(String(suggested?.[line.id] ?? remainingOf(line)));
  const maximum = action === "return" ? returnable(item, lines, earlierLines) : undefined;
  const maximumOf = (line: Item) => maximum?.[line.id] ?? (returned ? remainingOf(line) : toNumber(line.quantity));
  const quantityOf = (line: Item) => quantities[line.id] ?? defaultOf(line);
  const [typed, setTyped] = useState<Record<string, InputValue>>(() => ({
    [spec.dateField]: toInputValue(dateField, toDateTimeLocal(new Date()).slice(0, 10)),
  }));
  const [shippedOnly, setShippedOnly] = useState(false);
  const [refundsFreight, setRefundsFreight] = useState<Record<string, boolean>>({}); // by invoice ID
  const [id] = useState(newID);
  const [saving, setSaving] = useState(false);
  const [errors, setErrors] = useState<FieldErrors>({});
  const [errorMessage, setErrorMessage] = useState("");
  const warnings = useIssueWarnings(document, item.id, action === "invoice");
  const canCreate = useCanCreate();
  const [invoiceToPay, setInvoiceToPay] = useState<Item>();
  const open = (recordID: string) => navigate({ to: "/$entity/$id", params: { entity: spec.creates, id: recordID } });
  if (invoiceToPay) {
    const finish = () => {
      queryClient.invalidateQueries({ queryKey: ["list"] });
      open(invoiceToPay.id);
      onClose();
    };
    return <PaymentDialog invoice={invoiceToPay} refund={false} onClose={finish} />;
  }
  if (!targetEntity) return null;
  if (earlier.isLoading) return <Loader size="xs" />;
  const fields = fieldsNamed(targetEntity, [spec.dateField, ...spec.promptFields]);
  const issues = action === "invoice" || action === "credit";

  const save = async (event: FormEvent, mode?: "draft" | "pay") => {
    event.preventDefault();
    const invalidLine = eligibleLines.find(
      (line) => quantityOf(line).trim() && parseNumber(quantityOf(line)) === undefined,
    );
    if (invalidLine) return setErrorMessage(`${titleOfLine(invalidLine)}: ${invalidNumberMessage()}`);
    const lineQuantities = eligibleLines
      .map((line): [Item, string] => [line, parseNumber(quantityOf(line)) ?? "0"])
      .filter(([, n]) => (action === "return" ? Number(n) > 0 : Number(n) !== 0));
    const onlyFreightIsLeft = unbilledFreight && lines.every((line) => remainingOf(line) === 0);
    if (lineQuantities.length === 0 && lines.length > 0 && !onlyFreightIsLeft)
      return setErrorMessage(i18n.t("Enter a quantity for at least one line."));
    const [tooMany] = lineQuantities.find(([line, n]) => maximum && Number(n) > maximumOf(line)) ?? [];
    if (tooMany)
      return setErrorMessage(`${titleOfLine(tooMany)}: ${i18n.t("You cannot return more than was shipped.")}`);
    const invalidFields = validateFields(fields, typed);
    setErrors(invalidFields);
    if (Object.keys(invalidFields).length > 0) return;
    const filledFields = fields.filter((f) => !isEmpty(typed[f.name] ?? null));
    const extraFields = Object.fromEntries(filledFields.map((f) => [f.name, toApiValue(f, typed[f.name] ?? null)]));
    setSaving(true);
    setErrorMessage("");
    let toPay: Item | undefined;
    try {
      await warnings.saveCorrections();
      if (action === "return") {
        await mutate("return_order.create", returnOps(id, item, lineQuantities, extraFields));
        open(id);
      } else {
        const route = action === "credit" ? "/invoice/{id}/credit" : (`/order/{id}/${action}` as const);
        const convert = (source: string) => {
          const portions = lineQuantities.filter(([line]) => sourceOf(line) === source);
          const freight = refundableFreight[source];
          const body = {
            lines: shippedOnly ? undefined : Object.fromEntries(portions.map(([line, n]) => [line.id, n])),
            fields: {
              ...extraFields,
              ...(mode === "draft" && { status: "draft" }),
              ...(returned && { return_order: item.id }),
              ...(freight && { freight: refundsFreight[source] ? freight : null }),
            },
            ...(action === "invoice" && { shipped: shippedOnly }),
          };
          return api.post(route, { path: { id: source }, body });
        };
        const sources = [...new Set(lineQuantities.map(([line]) => sourceOf(line)))];
        for (const source of sources.slice(0, -1)) {
          await convert(source);
          // If a later credit note fails, a second attempt must not repeat this one.
          const done = lines.filter((line) => sourceOf(line) === source).map((line) => [line.id, "0"]);
          setQuantities((old) => ({ ...old, ...Object.fromEntries(done) }));
        }
        const written = await convert(sources.at(-1) ?? item.id);
        const createdID = sources.length <= 1 && written.records?.[0]?.id; // for several, the user stays on the return
        // If the issued invoice cannot be loaded, its page shows the error. An error here would suggest issuing it again.
        if (createdID && mode === "pay") toPay = await fetchItem("invoice", createdID).catch(() => undefined);
        if (createdID && action !== "ship" && !toPay) {
          queryClient.setQueryData(createdKey(createdID), written);
          open(createdID);
        }
      }
      await Promise.all([
        queryClient.invalidateQueries({ queryKey: ["item", document, item.id] }),
        queryClient.invalidateQueries({ queryKey: ["list"] }),
      ]);
      if (toPay) setInvoiceToPay(toPay);
      else onClose();
    } catch (error) {
      setErrorMessage(String((error as Error).message));
      setSaving(false);
    }
  };

  return (
    <Modal opened onClose={onClose} title={spec.title()} size="lg" closeButtonProps={{ "aria-label": i18n.t("Close") }}>
      <form onSubmit={save} noValidate>
        <Stack gap="md">
          {action === "invoice" && (
            <Checkbox
              label={i18n.t("Shipped items only")}
              checked={shippedOnly}
              onChange={(e) => setShippedOnly(e.currentTarget.checked)}
            />
          )}
          {lines.length === 0 && Boolean(item.total) && (
            <Text>{i18n.t("Total") + colon() + formatMoney(item.total as Money)}</Text>
          )}
          {!shippedOnly && (
            <Table verticalSpacing={4}>
              <Table.Tbody>
                {eligibleLines.map((line, i) => (
                  <Table.Tr key={line.id}>
                    <Table.Td>{nameOf(line)}</Table.Td>
                    <Table.Td w={130}>
                      <TextInput
                        size="xs"
                        inputMode="decimal"
                        aria-label={i18n.t("Quantity: {what}", { what: nameOf(line) })}
                        placeholder="0"
                        data-autofocus={i === 0 || undefined}
                        value={quantityOf(line)}
                        onChange={(e) => setQuantities({ ...quantities, [line.id]: e.currentTarget.value })}
                        onFocus={(e) => e.currentTarget.select()}
                      />
                    </Table.Td>
                    <Table.Td w={90}>{i18n.t("of {n}", { n: localizeDecimal(String(maximumOf(line))) })}</Table.Td>
                  </Table.Tr>
                ))}
              </Table.Tbody>
            </Table>
          )}
          {Object.entries(refundableFreight).map(([invoice, freight]) => {
            const line = lines.find((l) => sourceOf(l) === invoice && Number(parseNumber(quantityOf(l)) ?? 0) !== 0);
            return (
              line && (
                <Checkbox
                  key={invoice}
                  label={i18n.t("Also refund the freight of {invoice} ({amount})", {
                    invoice: invoiceOf(line).title ?? "",
                    amount: formatMoney(freight),
                  })}
                  checked={refundsFreight[invoice] ?? false}
                  onChange={(e) => setRefundsFreight({ ...refundsFreight, [invoice]: e.currentTarget.checked })}
                />
              )
            );
          })}
          {unbilledFreight && (
            <Text>{i18n.t("Freight to invoice: {amount}", { amount: formatMoney(unbilledFreight) })}</Text>
          )}
          <SimpleGrid cols={2}>
            {fields.map((f) => (
              <Input
                key={f.name}
                field={f}
                value={typed[f.name] ?? toInputValue(f, undefined)}
                onChange={(value) => setTyped({ ...typed, [f.name]: value })}
                error={errors[f.name]}
              />
            ))}
          </SimpleGrid>
          {action === "invoice" && (
            <Text size="xs">{i18n.t("Leave the due date empty to use the payment terms.")}</Text>
          )}
          <ClockWarning />
          <IssueWarnings {...warnings} />
          {issues && <Text size="sm">{i18n.t("An issued document cannot be changed.")}</Text>}
          <ErrorAlert error={earlier.error} />
          <ErrorAlert error={errorMessage} />
          <Group justify="end">
            <Button variant="default" onClick={onClose}>
              {i18n.t("Cancel")}
            </Button>
            {issues && (
              <Button variant="default" disabled={saving} onClick={(event) => save(event, "draft")}>
                {i18n.t("Save as draft")}
              </Button>
            )}
            {action === "invoice" && canCreate("payment") && (
              <Button variant="default" disabled={saving || warnings.isLoading} onClick={(event) => save(event, "pay")}>
                {i18n.t("Issue and collect payment…")}
              </Button>
            )}
            <Button type="submit" loading={saving} disabled={warnings.isLoading}>
              {spec.submitLabel()}
            </Button>
          </Group>
        </Stack>
      </form>
    </Modal>
  );
}

// returnOps builds the ops that create a return for an order.
function returnOps(
  id: string,
  order: Item,
  lineQuantities: [Item, string][],
  extraFields: Record<string, unknown>,
): Op[] {
  const line = ([orderLine, quantity]: [Item, string]): Op => ({
    op: "create",
    entity: "return_order_line",
    fields: {
      return_order: id,
      product: (orderLine.product as { id: string }).id,
      quantity,
      description: titleOfLine(orderLine),
    },
  });
  const fields = { order: order.id, status: "announced", ...extraFields };
  return [{ op: "create", entity: "return_order", record: id, fields }, ...lineQuantities.map(line)];
}
