import { i18n } from "@lingui/core";
import { Alert, Anchor, Badge, Group, Paper, Skeleton, Stack, Text, Title } from "@mantine/core";
import { Link } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { useEntity } from "../../api/hooks";
import { type Ordered, type Section, useOverview } from "../../api/overview";
import type { Item } from "../../api/types";
import { Value } from "../../ui/Value";
import { AllOf } from "./AllOf";
import { Records } from "./Records";
import css from "./record.module.css";
import { Timeline } from "./Timeline";

// Customer is what somebody has before them who is on the phone with a customer.
export function Customer({ entity, id, title }: { entity: "account" | "contact"; id: string; title: string }) {
  const [limit, setLimit] = useState(10);
  const overview = useOverview(entity, id, limit);
  if (overview.error && !overview.data) return <Alert color="red">{overview.error.message}</Alert>;
  if (!overview.data) return <Skeleton height={320} aria-label={i18n.t("Loading")} />;
  const o = overview.data;
  const part = (label: string, of: string, section: Section | undefined, fields: string[]) =>
    section && (
      <Part label={label} entity={of} by={entity} id={id} title={title} section={section}>
        <Records entity={of} items={section.items} fields={fields} />
      </Part>
    );
  return (
    <>
      <Owed balance={o.in_all ? [o.in_all] : o.balance} />
      <Timeline of={entity} id={id} overview={o} onMore={limit < 100 ? () => setLimit(100) : undefined} />
      {part(i18n.t("People"), "contact", o.people, ["first_name", "last_name", "title", "phone", "email"])}
      {part(i18n.t("Open opportunities"), "opportunity", o.opportunities, ["name", "stage", "amount", "close_date"])}
      <Part label={i18n.t("Orders")} entity="order" by={entity} id={id} title={title} section={o.orders}>
        {o.orders.items.map((order) => (
          <Order key={order.record.id} order={order} />
        ))}
      </Part>
      {part(i18n.t("Invoices"), "invoice", o.invoices, [
        "number",
        "status",
        "invoice_date",
        "due_date",
        "total",
        "balance",
      ])}
      {part(i18n.t("Cases"), "case", o.cases, ["number", "subject", "status", "priority"])}
      {part(i18n.t("Feedback"), "feedback", o.feedback, ["kind", "score", "comment", "given_at"])}
    </>
  );
}

const money = { id: 0, name: "", label: "", kind: "decimal", money: true } as const;

function Owed({ balance }: { balance: { balance: unknown; overdue: unknown }[] }) {
  if (balance.length === 0) return null;
  return (
    <Paper withBorder p="md">
      {balance.map((owed) => (
        <Group key={JSON.stringify(owed)} gap="xl">
          <Text>
            {i18n.t("Balance")} <b>{<Value field={money} value={owed.balance} />}</b>
          </Text>
          <Text>
            {i18n.t("Overdue")} <b>{<Value field={money} value={owed.overdue} />}</b>
          </Text>
        </Group>
      ))}
    </Paper>
  );
}

interface PartProps {
  label: string;
  entity: string;
  by: string; // the link that leads to the customer
  id: string;
  title: string;
  section: Section<unknown>;
  children: ReactNode;
}

function Part({ label, entity, by, id, title, section, children }: PartProps) {
  return (
    <Paper component="section" withBorder p="md" aria-label={label}>
      <Group justify="space-between" mb={section.items.length ? "xs" : 0}>
        <Title order={2} size="h5">
          {label}
          {section.items.length === 0 && (
            <Text span c="dimmed" size="sm" fw={400}>
              {` – ${i18n.t("none")}`}
            </Text>
          )}
        </Title>
        <Anchor
          component={Link}
          size="sm"
          to="/$entity/new"
          params={{ entity } as never}
          search={{ [by]: { id, title } } as never}
          aria-label={i18n.t("New: {what}", { what: label })}
        >
          {i18n.t("New")}
        </Anchor>
      </Group>
      {children}
      {section.more > 0 && (
        <Text size="sm" c="dimmed" mt="xs">
          <AllOf {...{ entity, by, id }}>
            {i18n.t("{n, plural, one {and # more} other {and # more}}", { n: section.more })}
          </AllOf>
        </Text>
      )}
    </Paper>
  );
}

function Order({ order: { record, days_late, lines, shipments } }: { order: Ordered }) {
  return (
    <Stack gap={2} className={css.event} mb="sm">
      <Group gap="sm" justify="space-between">
        <Group gap="xs">
          <Anchor component={Link} to="/$entity/$id" params={{ entity: "order", id: record.id } as never} fw={600}>
            {String(record.number ?? i18n.t("Order"))}
          </Anchor>
          <Badge variant="light" tt="none">
            <Of entity="order" item={record} name="status" />
          </Badge>
          {days_late > 0 && (
            <Text size="sm" c="red" fw={600}>
              {i18n.t("{n, plural, one {# day late} other {# days late}}", { n: days_late })}
            </Text>
          )}
        </Group>
        <Text fw={600}>
          <Of entity="order" item={record} name="total" />
        </Text>
      </Group>
      <Text size="sm" c="dimmed">
        {i18n.t("Created")} <Of entity="order" item={record} name="order_date" />
        {Boolean(record.shipped_date) && ` · ${i18n.t("Shipped")} `}
        {!record.shipped_date && record.status !== "cancelled" && ` · ${i18n.t("Not shipped yet")}`}
        <Of entity="order" item={record} name="shipped_date" />
      </Text>
      {lines.map((line) => (
        <Group key={line.id} justify="space-between" wrap="nowrap" gap="sm">
          <Text size="sm">
            <Of entity="order_line" item={line} name="quantity" />
            {" × "}
            {String(line.description ?? (line.product as { title?: string } | undefined)?.title ?? "")}
          </Text>
          <Text size="sm">
            <Of entity="order_line" item={line} name="amount" />
          </Text>
        </Group>
      ))}
      {shipments.map((s) => (
        <Text key={s.id} size="sm" c="dimmed">
          {i18n.t("Shipment")}: {[s.carrier, s.tracking_number].filter(Boolean).join(" ")}{" "}
          <Of entity="shipment" item={s} name="status" />
        </Text>
      ))}
    </Stack>
  );
}

// Of shows one field of a record.
function Of({ entity, item, name }: { entity: string; item: Item; name: string }) {
  const field = useEntity(entity)?.fields.find((f) => f.name === name);
  return field ? <Value field={field} value={item[name]} /> : null;
}
