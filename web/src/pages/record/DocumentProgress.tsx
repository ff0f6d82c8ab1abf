import { i18n } from "@lingui/core";
import { Alert, Button, Group, Stack, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import { Suspense, useState } from "react";
import { api } from "../../api/client";
import { useCanCreate } from "../../api/currentUser";
import { downloadPdf } from "../../api/download";
import { queryClient, useEntity } from "../../api/hooks";
import { createdKey, etagOf, updateRecord } from "../../api/records";
import type { Entity, Item } from "../../api/types";
import { formatFullDate, isoDate } from "../../ui/dates";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { FieldValue, hasValue } from "../../ui/FieldValue";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { Input } from "../../ui/Input";
import { localizeDecimal } from "../../ui/inputValue";
import { fieldsNamed } from "../../ui/labels";
import { lazy } from "../../ui/lazy";
import { OrderShortfall } from "../../ui/OrderShortfall";
import { RecordChip } from "../../ui/RecordChip";
import { StepBar } from "../../ui/StepBar";
import { titleOf } from "../../ui/title";
import { useDownload } from "../../ui/useDownload";
import { formatMoney, textOf } from "../../ui/Value";
import { CreditReturn, useCreditedLines } from "./CreditReturn";
import { useChildren } from "./document";
import { IssueDialog } from "./IssueWarnings";
import { PaymentDialog } from "./PaymentDialog";
import { QuantitiesDialog } from "./QuantitiesDialog";
import css from "./record.module.css";
import { uncredited } from "./returns";
import { type Action, needsLines, stepsOf, unbilledFreight } from "./steps";

const MoveCreditDialog = lazy(() => import("./MoveCreditDialog"));

const actionLabels: Record<Action, () => string> = {
  send: () => i18n.t("Mark as sent"),
  order: () => i18n.t("Accept and create order"),
  confirm: () => i18n.t("Confirm order"),
  ship: () => i18n.t("Create shipment…"),
  invoice: () => i18n.t("Create invoice…"),
  return: () => i18n.t("Create return…"),
  issue: () => i18n.t("Mark as issued"),
  pay: () => i18n.t("Record payment…"),
  refund: () => i18n.t("Record refund…"),
  moveCredit: () => `${i18n.t("Move credit")}…`,
  credit: () => i18n.t("Create credit note…"),
  markShipped: () => i18n.t("Mark as shipped"),
  markDelivered: () => i18n.t("Mark as delivered"),
  markReceived: () => i18n.t("Mark as received"),
  void: () => i18n.t("Void…"),
  cancel: () => i18n.t("Cancel order…"),
  print: () => i18n.t("Print"),
};

const statusByAction: Partial<Record<Action, string>> = {
  send: "delivered",
  confirm: "confirmed",
  markShipped: "in_transit",
  markDelivered: "delivered",
  markReceived: "received",
};

// The entity that an action creates. The action is hidden from users who may not create it.
const createdBy: Partial<Record<Action, string>> = {
  order: "order",
  ship: "shipment",
  invoice: "invoice",
  return: "return_order",
  pay: "payment",
  refund: "payment",
  moveCredit: "payment",
  credit: "credit_note",
};

interface Props {
  document: Entity;
  item: Item;
  lineEntity: Entity;
  canEdit: boolean;
  busy: boolean; // true while the lines are being edited, which disables the actions that change data
}

// DocumentProgress shows a document's progress and the actions that advance it.
export function DocumentProgress({ document, item, lineEntity, canEdit, busy }: Props) {
  const navigate = useNavigate();
  const [dialog, setDialog] = useState<Action>();
  const { data: lines = [], isSuccess: linesLoaded } = useChildren(lineEntity.name, document.name, item.id);
  const seesInvoices = useEntity("invoice") !== undefined && document.name === "order";
  const invoices = useChildren("invoice", "order", item.id, seesInvoices && Boolean(item.invoice_status)).data;
  const canCreate = useCanCreate();
  const orders = useChildren("order", "quote", item.id, item.status === "closed_accepted" && canCreate("order")).data;
  const credits = useCreditedLines(document.name, item);
  const credited = linesLoaded ? credits.data?.items : undefined;
  const toCredit = credited && uncredited(lines, credited);
  const returnCredit = credited && (credited.length === 0 ? "open" : toCredit?.length ? "partly" : "done");
  const { steps, actions: possibleActions } = stepsOf(
    document.name,
    item,
    seesInvoices ? (invoices ?? []) : orders,
    returnCredit,
  );
  const actions = possibleActions.filter((action) =>
    createdBy[action] ? canCreate(createdBy[action]) : canEdit || action === "print",
  );
  const refresh = () => queryClient.invalidateQueries({ queryKey: ["item", document.name, item.id] });
  const today = isoDate(new Date());
  const isOldQuote = String(item.quote_date ?? today) < today; // it may have been accepted on an earlier day
  const isExpiredOn = (day: string) => String(item.valid_until ?? day) < day;
  const [orderDate, setOrderDate] = useState(today);
  const orderDateField = useEntity("order")?.fields.find((f) => f.name === "order_date");
  const createOrder = async (fields?: Record<string, unknown>) => {
    const created = await api.post("/quote/{id}/order", { path: { id: item.id }, body: { fields } });
    const id = created.records?.[0]?.id;
    if (id) {
      queryClient.setQueryData(createdKey(id), created);
      navigate({ to: "/$entity/$id", params: { entity: "order", id } });
    }
  };
  const runAction = useMutation({
    mutationFn: async (action: Action) => {
      const status = statusByAction[action];
      if (status) return updateRecord(document.name, item.id, etagOf(item), { status });
      await createOrder();
    },
    onSuccess: refresh,
  });

  const download = useDownload(() => downloadPdf(document.name, item.id, titleOf(document, item)));
  if (steps.length === 0) return null;
  const handlerFor = (action: Action) =>
    action in statusByAction || (action === "order" && !isOldQuote && !isExpiredOn(today))
      ? () => runAction.mutate(action)
      : () => setDialog(action);
  const isReturn = document.name === "return_order";
  const lacksPrice =
    fieldsNamed(lineEntity, ["unit_price"]).length > 0 && lines.some((line) => !line.unit_price && !line.amount);
  const lacksLines = (action: Action) => lines.length === 0 && needsLines(document.name, action);
  const freight = unbilledFreight(item, invoices);
  const currentStepIndex = steps.findLastIndex((step) => step.state !== "open");
  return (
    <Stack gap="xs">
      <div className={css.progress}>
        <StepBar
          label={i18n.t("Progress")}
          steps={steps.map((step, i) => ({ ...step, current: i === currentStepIndex }))}
        />
        <Group gap="xs">
          {actions.map((action, i) =>
            action === "print" ? (
              <Button
                key={action}
                variant="default"
                component="a"
                href={`/api/v1/${document.name}/${item.id}/pdf`}
                loading={download.isPending}
                onClick={(event) => {
                  event.preventDefault(); // so that an error is shown on this page
                  download.mutate();
                }}
              >
                {actionLabels.print()}
              </Button>
            ) : (
              <Button
                key={action}
                variant={i === 0 && action !== "return" ? "filled" : "default"}
                disabled={busy || lacksLines(action) || (action === "credit" && !linesLoaded)}
                loading={runAction.isPending && runAction.variables === action}
                onClick={handlerFor(action)}
              >
                {actionLabels[action]()}
              </Button>
            ),
          )}
          {linesLoaded && actions.some(lacksLines) && <Text size="sm">{i18n.t("Add at least one line first.")}</Text>}
        </Group>
      </div>
      {lacksPrice && !busy && actions.some((action) => ["order", "confirm", "invoice", "issue"].includes(action)) && (
        <Text size="sm" c="var(--app-warning)">
          {i18n.t("A line has no price, so it is not included in the total.")}
        </Text>
      )}
      {item.approval === "waiting" && (
        <Alert color="orange" role="status" title={i18n.t("Pending approval by head office")}>
          <OrderShortfall order={item} />
        </Alert>
      )}
      {item.approval === "refused" && (
        <Alert color="red" title={i18n.t("Head office rejected this order")}>
          {String(item.approval_reason ?? "")}
        </Alert>
      )}
      {freight && <Text size="sm">{i18n.t("Freight to invoice: {amount}", { amount: formatMoney(freight) })}</Text>}
      {toCredit?.map((line) => (
        <Text key={line.id} size="sm">
          {i18n.t("Left to credit: {n} × {what}", {
            n: localizeDecimal(String(line.quantity)),
            what: String(line.description ?? (line.product as { title?: string } | undefined)?.title ?? ""),
          })}
        </Text>
      ))}
      <ErrorAlert error={runAction.error ?? credits.error} />
      <RelatedDocuments document={document} item={item} />
      {dialog === "order" && (
        <ActionDialog
          title={titleOf(document, item)}
          label={actionLabels.order()}
          action={() => createOrder({ order_date: orderDate || null }).then(refresh)}
          onClose={() => setDialog(undefined)}
        >
          {orderDateField && (
            <Input field={orderDateField} value={orderDate} onChange={(value) => setOrderDate(String(value ?? ""))} />
          )}
          {isExpiredOn(orderDate || today) && (
            <Text size="sm" c="var(--app-warning)" role="status">
              {i18n.t("This quote was valid until {date}. Check that its prices still apply.", {
                date: formatFullDate(String(item.valid_until)),
              })}
            </Text>
          )}
        </ActionDialog>
      )}
      {dialog === "issue" && <IssueDialog entity={document.name} item={item} onClose={() => setDialog(undefined)} />}
      {(dialog === "pay" || dialog === "refund") && (
        <PaymentDialog invoice={item} refund={dialog === "refund"} onClose={() => setDialog(undefined)} />
      )}
      <Suspense>
        {dialog === "moveCredit" && <MoveCreditDialog invoice={item} onClose={() => setDialog(undefined)} />}
      </Suspense>
      {(dialog === "void" || dialog === "cancel") && (
        <ActionDialog
          title={titleOf(document, item)}
          label={
            dialog === "void" ? i18n.t("Void {name}", { name: titleOf(document, item) }) : i18n.t("Mark as canceled")
          }
          color="red"
          action={() =>
            updateRecord(document.name, item.id, etagOf(item), {
              status: dialog === "void" ? "void" : "cancelled",
            }).then(refresh)
          }
          onClose={() => setDialog(undefined)}
        >
          <Text size="sm">{i18n.t("This cannot be undone.")}</Text>
          {document.name === "invoice" && item.status === "issued" && (
            <Text size="sm">
              {i18n.t(
                "Voiding also removes the invoice from past figures. If its month is closed, create a credit note instead.",
              )}
            </Text>
          )}
        </ActionDialog>
      )}
      {dialog === "credit" && toCredit && (
        <CreditReturn item={item} lines={toCredit} onClose={() => setDialog(undefined)} />
      )}
      {(dialog === "ship" || dialog === "invoice" || dialog === "credit" || dialog === "return") && !isReturn && (
        <QuantitiesDialog
          document={document.name}
          item={item}
          lines={lines}
          action={dialog}
          unbilledFreight={dialog === "invoice" ? freight : undefined}
          onClose={() => setDialog(undefined)}
        />
      )}
    </Stack>
  );
}

const amountOf = (value: unknown) => Number((value as { amount?: string } | undefined)?.amount ?? 0);

// The entities of the documents that are created from each kind of document, and whether there can be any yet.
const relatedByEntity: Record<string, Record<string, (item: Item) => boolean>> = {
  quote: { order: (q) => q.status === "closed_accepted" },
  order: { shipment: (o) => Boolean(o.shipment_status), invoice: (o) => Boolean(o.invoice_status) },
  return_order: { credit_note: (r) => r.status === "received" },
  invoice: {
    payment: (i) => amountOf(i.paid) !== 0 || amountOf(i.credited) !== 0,
    credit_note: (i) => amountOf(i.credited) !== 0,
  },
};

// RelatedDocuments links to the documents before and after this one.
function RelatedDocuments({ document, item }: { document: Entity; item: Item }) {
  const sources = fieldsNamed(document, ["opportunity", "quote", "order", "return_order"]).filter((f) =>
    hasValue(item, f),
  );
  return (
    <ul className={css.documents} aria-label={i18n.t("Related documents")}>
      {sources.map((f) => (
        <li key={f.name}>
          <small>{f.label}</small> <FieldValue field={f} item={item} />
        </li>
      ))}
      {Object.entries(relatedByEntity[document.name] ?? {}).map(
        ([entity, exists]) =>
          exists(item) && <Successors key={entity} name={entity} document={document.name} id={item.id} />,
      )}
    </ul>
  );
}

function Successors({ name, document, id }: { name: string; document: string; id: string }) {
  const entity = useEntity(name);
  const items = useChildren(name, document, id, entity !== undefined).data;
  if (!entity) return null;
  return items?.map((item) => {
    const [shipped] = fieldsNamed(entity, ["shipped_date"]); // names a shipment without a tracking number
    const [summary] = fieldsNamed(
      entity,
      item.status === "issued" ? ["payment_status", "total"] : ["status", "amount"],
    );
    return (
      <li key={item.id}>
        <small>{entity.label}</small>{" "}
        <RecordChip
          entity={name}
          id={item.id}
          title={titleOf(entity, item) || (shipped && textOf(shipped, item.shipped_date)) || entity.label}
        />{" "}
        {summary && <FieldValue field={summary} item={item} />}
      </li>
    );
  });
}
