import { i18n } from "@lingui/core";
import { Alert, Button, Group, Text } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { Link, useNavigate } from "@tanstack/react-router";
import { useState } from "react";
import { ask, page } from "../../api/client";
import { queries } from "../../api/hooks";
import { change, tokenOf } from "../../api/records";
import type { Entity, Item } from "../../api/types";
import { madeHere } from "./editing";
import css from "./lines.module.css";
import { Payment } from "./Payment";
import { Portions } from "./Portions";
import { Records } from "./Records";
import { type Action, stepsOf } from "./steps";

const labels: Record<Action, () => string> = {
  send: () => i18n.t("It was sent to the customer"),
  order: () => i18n.t("Accepted: make the order"),
  confirm: () => i18n.t("Confirm the order"),
  ship: () => i18n.t("Ship…"),
  invoice: () => i18n.t("Invoice…"),
  return: () => i18n.t("Goods come back…"),
  issue: () => i18n.t("Issue"),
  pay: () => i18n.t("Enter a payment…"),
  credit: () => i18n.t("Credit…"),
  leave: () => i18n.t("It has left"),
  arrive: () => i18n.t("It was delivered"),
  print: () => i18n.t("Print"),
  quote: () => i18n.t("Write a quote"),
  win: () => i18n.t("It is won"),
};

const moves: Partial<Record<Action, string>> = {
  send: "delivered",
  confirm: "confirmed",
  issue: "issued",
  leave: "in_transit",
  arrive: "delivered",
  win: "Closed Won",
};

interface Props {
  document: Entity;
  item: Item;
  lines: Item[];
  busy: boolean; // lines are being typed
}

// Steps says how far a document is, and leads to the next one.
export function Steps({ document, item, lines, busy }: Props) {
  const navigate = useNavigate();
  const [dialog, setDialog] = useState<Action>();
  const stage = document.fields.find((f) => f.name === "stage");
  const { steps, actions } = stepsOf(document.name, item, stage?.options);
  const seen = () => queries.invalidateQueries({ queryKey: ["item", document.name, item.id] });
  const go = useMutation({
    mutationFn: async (action: Action) => {
      const status = moves[action];
      if (status) return change(document.name, item.id, tokenOf(item), { [stage ? "stage" : "status"]: status });
      const made = await ask("POST", `quote/${item.id}/order`, { body: {} });
      const id = made.records?.[0]?.id;
      if (id) {
        queries.setQueryData(madeHere(id), made);
        navigate({ to: "/$entity/$id", params: { entity: "order", id } as never });
      }
    },
    onSuccess: seen,
  });
  if (steps.length === 0) return null;
  const open = (action: Action) =>
    action in moves || action === "order" ? () => go.mutate(action) : () => setDialog(action);
  const current = steps.findIndex((step) => step.state !== "done");
  return (
    <div className={css.way}>
      <ol className={css.steps} aria-label={i18n.t("How far it is")}>
        {steps.map((step, i) => (
          <li key={step.label} data-state={step.state} aria-current={i === current ? "step" : undefined}>
            {step.label}
            {step.state === "partly" && ` (${i18n.t("partly")})`}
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
              {labels.quote()}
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
              {labels.print()}
            </Button>
          ) : (
            <Button
              key={action}
              size="compact-sm"
              variant={i === 0 ? "filled" : "default"}
              disabled={busy || (lines.length === 0 && !stage)}
              loading={go.isPending && go.variables === action}
              onClick={open(action)}
            >
              {labels[action]()}
            </Button>
          ),
        )}
        {lines.length === 0 && actions.length > 0 && !stage && <Text size="sm">{i18n.t("It needs lines first.")}</Text>}
      </Group>
      {item.approval === "waiting" && (
        <Alert color="orange" role="status" title={i18n.t("This order waits for head office")}>
          {String(item.lacking ?? "")}
        </Alert>
      )}
      {item.approval === "refused" && (
        <Alert color="red" title={i18n.t("Head office has refused this order")}>
          {String(item.approval_reason ?? "")}
        </Alert>
      )}
      {go.error && (
        <Alert color="red" role="alert">
          {go.error.message}
        </Alert>
      )}
      <Made document={document.name} item={item} />
      {dialog === "pay" && <Payment invoice={item} onClose={() => setDialog(undefined)} />}
      {(dialog === "ship" || dialog === "invoice" || dialog === "credit" || dialog === "return") && (
        <Portions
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

interface Follower {
  entity: string;
  fields: string[];
  when: (item: Item) => boolean;
}

const amount = (value: unknown) => Number((value as { amount?: string } | undefined)?.amount ?? 0);

const followers: Record<string, Follower[]> = {
  quote: [{ entity: "order", fields: ["status", "order_date", "total"], when: (q) => q.status === "closed_accepted" }],
  order: [
    { entity: "shipment", fields: ["status", "shipped_date"], when: (o) => Boolean(o.shipment_status) },
    { entity: "invoice", fields: ["status", "total", "balance"], when: (o) => Boolean(o.invoice_status) },
  ],
  invoice: [
    { entity: "payment", fields: ["payment_date", "amount", "method"], when: (i) => amount(i.paid) !== 0 },
    { entity: "credit_note", fields: ["status", "credit_date", "total"], when: (i) => amount(i.credited) !== 0 },
  ],
};

// Made are the documents that were made of this one.
function Made({ document, item }: { document: string; item: Item }) {
  return followers[document]
    ?.filter((f) => f.when(item))
    .map((f) => <Of key={f.entity} {...f} document={document} id={item.id} />);
}

function Of({ document, id, entity, fields }: Follower & { document: string; id: string }) {
  const list = useQuery({
    queryKey: ["list", entity, "of", document, id],
    queryFn: ({ signal }) => page(entity, { filter: `${document} == "${id}"`, limit: 20, expand: "*" }, signal),
  });
  return <Records entity={entity} items={list.data?.items ?? []} fields={fields} />;
}
