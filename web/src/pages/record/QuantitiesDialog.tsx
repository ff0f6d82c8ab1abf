import { i18n } from "@lingui/core";
import { Button, Checkbox, Group, Loader, Modal, Stack, Table, Text, TextInput } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import { type FormEvent, useState } from "react";
import { api, fetchPage } from "../../api/client";
import { queryClient, useEntity } from "../../api/hooks";
import { createdKey, mutate, newID, type Op } from "../../api/records";
import type { Item } from "../../api/types";
import { ClockWarning } from "../../ui/ClockWarning";
import { ErrorAlert } from "../../ui/ErrorAlert";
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
import { fieldsNamed } from "../../ui/labels";
import { IssueWarnings, useIssueWarnings } from "./IssueWarnings";
import type { Action } from "./steps";

// QuantityAction is an action that can apply to part of each line's quantity.
type QuantityAction = Extract<Action, "ship" | "invoice" | "credit" | "return">;

interface ActionSpec {
  creates: string;
  title: () => string;
  submitLabel: () => string;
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

// useCreditLines fetches the lines of an invoice's credit notes, except void ones.
function useCreditLines(invoice: string, enabled: boolean) {
  const filter = `credit_note.invoice == "${invoice}" && credit_note.status != "void"`;
  return useQuery({
    queryKey: ["list", "credit_note_line", "invoice", invoice],
    queryFn: ({ signal }) => fetchPage("credit_note_line", { filter, limit: 1000, expand: "*" }, signal),
    gcTime: 0, // never start from outdated quantities
    enabled,
  });
}

const specs: Record<QuantityAction, ActionSpec> = {
  ship: {
    creates: "shipment",
    title: () => i18n.t("Items to ship"),
    submitLabel: () => i18n.t("Create shipment"),
    promptFields: ["carrier", "tracking_number", "packages"],
    remaining: (line) => Math.max(0, remainder(line, line.shipped)),
  },
  invoice: {
    creates: "invoice",
    title: () => i18n.t("Items to invoice"),
    submitLabel: () => i18n.t("Issue invoice"),
    promptFields: ["due_date"],
    remaining: (line) => remainder(line, line.invoiced),
  },
  credit: {
    creates: "credit_note",
    title: () => i18n.t("Items to credit"),
    submitLabel: () => i18n.t("Issue credit note"),
    promptFields: ["reason", "description"],
    remaining: (line, creditLines) => remainder(line, creditedQuantity(line, creditLines)),
  },
  return: {
    creates: "return_order",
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
  onClose: () => void;
}

const titleOfLine = (line: Item) =>
  String(line.description ?? (line.product as { title?: string } | undefined)?.title ?? line.line_number);

// QuantitiesDialog asks how much of each line goes into the next document. An empty cell means none.
export function QuantitiesDialog({ document, item, lines, action, onClose }: Props) {
  const spec = specs[action];
  const targetEntity = useEntity(spec.creates);
  const navigate = useNavigate();
  const eligibleLines = lines.filter((line) => action !== "return" || line.product);
  const [quantities, setQuantities] = useState<Record<string, string>>({}); // by line ID; only those that the user edited
  const credits = useCreditLines(item.id, action === "credit");
  const defaultOf = (line: Item) =>
    credits.error ? "" : localizeDecimal(String(spec.remaining(line, credits.data?.items ?? [])));
  const quantityOf = (line: Item) => quantities[line.id] ?? defaultOf(line);
  const [typed, setTyped] = useState<Record<string, InputValue>>({});
  const [shippedOnly, setShippedOnly] = useState(false);
  const [id] = useState(newID);
  const [saving, setSaving] = useState(false);
  const [errorMessage, setErrorMessage] = useState("");
  const warnings = useIssueWarnings(document, item.id, action === "invoice");
  if (!targetEntity) return null;
  if (credits.isLoading) return <Loader size="xs" />;
  const fields = fieldsNamed(targetEntity, spec.promptFields);

  const save = async (event: FormEvent) => {
    event.preventDefault();
    const invalidLine = eligibleLines.find(
      (line) => quantityOf(line).trim() && parseNumber(quantityOf(line)) === undefined,
    );
    if (invalidLine) return setErrorMessage(`${titleOfLine(invalidLine)}: ${invalidNumberMessage()}`);
    const lineQuantities = eligibleLines
      .map((line): [Item, string] => [line, parseNumber(quantityOf(line)) ?? "0"])
      .filter(([, n]) => (action === "return" ? Number(n) > 0 : Number(n) !== 0));
    if (lineQuantities.length === 0) return setErrorMessage(i18n.t("Enter a quantity for at least one line."));
    const filledFields = fields.filter((f) => !isEmpty(typed[f.name] ?? null));
    const extraFields = Object.fromEntries(filledFields.map((f) => [f.name, toApiValue(f, typed[f.name] ?? null)]));
    setSaving(true);
    setErrorMessage("");
    try {
      await warnings.saveCorrections();
      if (action === "return") {
        await mutate("return_order.create", returnOps(id, item, lineQuantities, extraFields));
      } else {
        const quantitiesByLine = shippedOnly
          ? undefined
          : Object.fromEntries(lineQuantities.map(([line, n]) => [line.id, n]));
        const body = {
          lines: quantitiesByLine,
          fields: extraFields,
          ...(action === "invoice" && { shipped: shippedOnly }),
        };
        const route = action === "credit" ? "/invoice/{id}/credit" : (`/order/{id}/${action}` as const);
        const written = await api.post(route, { path: { id: item.id }, body });
        const createdID = written.records?.[0]?.id;
        if (createdID && action !== "ship") {
          queryClient.setQueryData(createdKey(createdID), written);
          navigate({ to: "/$entity/$id", params: { entity: spec.creates, id: createdID } });
        }
      }
      await Promise.all([
        queryClient.invalidateQueries({ queryKey: ["item", document, item.id] }),
        queryClient.invalidateQueries({ queryKey: ["list"] }),
      ]);
      onClose();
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
          {!shippedOnly && (
            <Table verticalSpacing={4}>
              <Table.Tbody>
                {eligibleLines.map((line, i) => (
                  <Table.Tr key={line.id}>
                    <Table.Td>{titleOfLine(line)}</Table.Td>
                    <Table.Td w={130}>
                      <TextInput
                        size="xs"
                        inputMode="decimal"
                        aria-label={i18n.t("Quantity: {what}", { what: titleOfLine(line) })}
                        placeholder="0"
                        data-autofocus={i === 0 || undefined}
                        value={quantityOf(line)}
                        onChange={(e) => setQuantities({ ...quantities, [line.id]: e.currentTarget.value })}
                        onFocus={(e) => e.currentTarget.select()}
                      />
                    </Table.Td>
                    <Table.Td w={90}>{i18n.t("of {n}", { n: toNumber(line.quantity) })}</Table.Td>
                  </Table.Tr>
                ))}
              </Table.Tbody>
            </Table>
          )}
          <Group grow align="start">
            {fields.map((f) => (
              <Input
                key={f.name}
                field={f}
                value={typed[f.name] ?? toInputValue(f, undefined)}
                onChange={(value) => setTyped({ ...typed, [f.name]: value })}
              />
            ))}
          </Group>
          {action === "invoice" && (
            <Text size="xs">{i18n.t("Leave the due date empty to use the payment terms.")}</Text>
          )}
          <ClockWarning />
          <IssueWarnings {...warnings} />
          {(action === "invoice" || action === "credit") && (
            <Text size="sm">{i18n.t("An issued document cannot be changed.")}</Text>
          )}
          <ErrorAlert error={credits.error} />
          <ErrorAlert error={errorMessage} />
          <Group justify="end">
            <Button variant="default" onClick={onClose}>
              {i18n.t("Cancel")}
            </Button>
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
  const today = toDateTimeLocal(new Date()).slice(0, 10);
  const fields = { order: order.id, status: "announced", return_date: today, ...extraFields };
  return [{ op: "create", entity: "return_order", record: id, fields }, ...lineQuantities.map(line)];
}
