import { i18n } from "@lingui/core";
import { Alert, Button, Group, Text } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { Link, useNavigate } from "@tanstack/react-router";
import { useState } from "react";
import { callApi, fetchPage } from "../../api/client";
import { queryClient } from "../../api/hooks";
import { etagOf, updateRecord } from "../../api/records";
import type { Entity, Item } from "../../api/types";
import { CompactRecordTable } from "./CompactRecordTable";
import { createdKey } from "./editing";
import css from "./lines.module.css";
import { PaymentDialog } from "./PaymentDialog";
import { QuantitiesDialog } from "./QuantitiesDialog";
import { type Action, stepsOf } from "./steps";

const actionLabels: Record<Action, () => string> = {
  send: () => i18n.t("Mark as sent"),
  order: () => i18n.t("Accept and create order"),
  confirm: () => i18n.t("Confirm order"),
  ship: () => i18n.t("Create shipment…"),
  invoice: () => i18n.t("Create invoice…"),
  return: () => i18n.t("Create return…"),
  issue: () => i18n.t("Mark as issued"),
  pay: () => i18n.t("Record payment…"),
  credit: () => i18n.t("Create credit note…"),
  markShipped: () => i18n.t("Mark as shipped"),
  markDelivered: () => i18n.t("Mark as delivered"),
  print: () => i18n.t("Print"),
  quote: () => i18n.t("Create quote"),
  win: () => i18n.t("Mark as won"),
};

const statusByAction: Partial<Record<Action, string>> = {
  send: "delivered",
  confirm: "confirmed",
  issue: "issued",
  markShipped: "in_transit",
  markDelivered: "delivered",
  win: "Closed Won",
};

interface Props {
  document: Entity;
  item: Item;
  lines: Item[];
  busy: boolean; // true while the lines are being edited, which disables the actions that change data
}

// DocumentProgress shows a document's progress and the actions that advance it.
export function DocumentProgress({ document, item, lines, busy }: Props) {
  const navigate = useNavigate();
  const [dialog, setDialog] = useState<Action>();
  const stageField = document.fields.find((f) => f.name === "stage");
  const { steps, actions } = stepsOf(document.name, item, stageField?.options);
  const refresh = () => queryClient.invalidateQueries({ queryKey: ["item", document.name, item.id] });
  const runAction = useMutation({
    mutationFn: async (action: Action) => {
      const status = statusByAction[action];
      if (status)
        return updateRecord(document.name, item.id, etagOf(item), { [stageField ? "stage" : "status"]: status });
      const created = await callApi("POST", `quote/${item.id}/order`, { body: {} });
      const id = created.records?.[0]?.id;
      if (id) {
        queryClient.setQueryData(createdKey(id), created);
        navigate({ to: "/$entity/$id", params: { entity: "order", id } as never });
      }
    },
    onSuccess: refresh,
  });
  if (steps.length === 0) return null;
  const handlerFor = (action: Action) =>
    action in statusByAction || action === "order" ? () => runAction.mutate(action) : () => setDialog(action);
  const currentStepIndex = steps.findIndex((step) => step.state !== "done");
  return (
    <div className={css.progress}>
      <ol className={css.steps} aria-label={i18n.t("Progress")}>
        {steps.map((step, i) => (
          <li key={step.label} data-state={step.state} aria-current={i === currentStepIndex ? "step" : undefined}>
            {step.label}
            {step.state === "partly" && ` (${i18n.t("partial")})`}
          </li>
        ))}
      </ol>
      <Group gap="xs">
        {actions.map((action, i) =>
          action === "quote" ? (
            <Button
              key={action}
              size="compact-sm"
              variant="default"
              component={Link}
              to="/quote/new"
              search={{ account: item.account, opportunity: { id: item.id, title: item.name } } as never}
            >
              {actionLabels.quote()}
            </Button>
          ) : action === "print" ? (
            <Button
              key={action}
              size="compact-sm"
              variant="default"
              component={Link}
              to="/$entity/$id/paper"
              params={{ entity: document.name, id: item.id } as never}
            >
              {actionLabels.print()}
            </Button>
          ) : (
            <Button
              key={action}
              size="compact-sm"
              variant={i === 0 ? "filled" : "default"}
              disabled={busy || (lines.length === 0 && !stageField)}
              loading={runAction.isPending && runAction.variables === action}
              onClick={handlerFor(action)}
            >
              {actionLabels[action]()}
            </Button>
          ),
        )}
        {lines.length === 0 && actions.length > 0 && !stageField && (
          <Text size="sm">{i18n.t("Add at least one line first.")}</Text>
        )}
      </Group>
      {item.approval === "waiting" && (
        <Alert color="orange" role="status" title={i18n.t("Pending approval by head office")}>
          {String(item.shortfall ?? "")}
        </Alert>
      )}
      {item.approval === "refused" && (
        <Alert color="red" title={i18n.t("Head office rejected this order")}>
          {String(item.approval_reason ?? "")}
        </Alert>
      )}
      {runAction.error && (
        <Alert color="red" role="alert">
          {runAction.error.message}
        </Alert>
      )}
      <RelatedDocuments document={document.name} item={item} />
      {dialog === "pay" && <PaymentDialog invoice={item} onClose={() => setDialog(undefined)} />}
      {(dialog === "ship" || dialog === "invoice" || dialog === "credit" || dialog === "return") && (
        <QuantitiesDialog
          document={document.name}
          item={item}
          lines={lines}
          action={dialog}
          onClose={() => setDialog(undefined)}
        />
      )}
    </div>
  );
}

interface RelatedSpec {
  entity: string;
  fields: string[];
  appliesTo: (item: Item) => boolean;
}

const amountOf = (value: unknown) => Number((value as { amount?: string } | undefined)?.amount ?? 0);

const relatedByEntity: Record<string, RelatedSpec[]> = {
  quote: [
    { entity: "order", fields: ["status", "order_date", "total"], appliesTo: (q) => q.status === "closed_accepted" },
  ],
  order: [
    { entity: "shipment", fields: ["status", "shipped_date"], appliesTo: (o) => Boolean(o.shipment_status) },
    { entity: "invoice", fields: ["status", "total", "balance"], appliesTo: (o) => Boolean(o.invoice_status) },
  ],
  invoice: [
    { entity: "payment", fields: ["payment_date", "amount", "method"], appliesTo: (i) => amountOf(i.paid) !== 0 },
    { entity: "credit_note", fields: ["status", "credit_date", "total"], appliesTo: (i) => amountOf(i.credited) !== 0 },
  ],
};

// RelatedDocuments lists the documents created from this one.
function RelatedDocuments({ document, item }: { document: string; item: Item }) {
  return relatedByEntity[document]
    ?.filter((f) => f.appliesTo(item))
    .map((f) => <RelatedList key={f.entity} {...f} document={document} id={item.id} />);
}

function RelatedList({ document, id, entity, fields }: RelatedSpec & { document: string; id: string }) {
  const list = useQuery({
    queryKey: ["list", entity, "of", document, id],
    queryFn: ({ signal }) => fetchPage(entity, { filter: `${document} == "${id}"`, limit: 20, expand: "*" }, signal),
  });
  return <CompactRecordTable entity={entity} items={list.data?.items ?? []} fields={fields} />;
}
