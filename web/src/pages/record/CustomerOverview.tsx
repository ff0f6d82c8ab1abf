import { i18n } from "@lingui/core";
import { Alert, Anchor, Badge, Group, Paper, Skeleton, Stack, Text, Title } from "@mantine/core";
import { Link } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { useEntity } from "../../api/hooks";
import { type OrderSummary, type Section, useOverview } from "../../api/overview";
import type { Item } from "../../api/types";
import { Value } from "../../ui/Value";
import { CompactRecordTable } from "./CompactRecordTable";
import css from "./record.module.css";
import { CustomerTimeline } from "./Timeline";
import { ViewAllLink } from "./ViewAllLink";

// CustomerOverview is the overview of an account or contact: balance, timeline and related records.
export function CustomerOverview({ entity, id, title }: { entity: "account" | "contact"; id: string; title: string }) {
  const [limit, setLimit] = useState(10);
  const overview = useOverview(entity, id, limit);
  if (overview.error && !overview.data) return <Alert color="red">{overview.error.message}</Alert>;
  if (!overview.data) return <Skeleton height={320} aria-label={i18n.t("Loading")} />;
  const overviewData = overview.data;
  const renderSection = (label: string, relatedEntity: string, section: Section | undefined, fields: string[]) =>
    section && (
      <RelatedSection label={label} entity={relatedEntity} linkField={entity} id={id} title={title} section={section}>
        <CompactRecordTable entity={relatedEntity} items={section.items} fields={fields} />
      </RelatedSection>
    );
  return (
    <>
      <Balance balance={overviewData.total_balance ? [overviewData.total_balance] : overviewData.balance} />
      <CustomerTimeline
        parentEntity={entity}
        id={id}
        overview={overviewData}
        onMore={limit < 100 ? () => setLimit(100) : undefined}
      />
      {renderSection(i18n.t("Contacts"), "contact", overviewData.contacts, [
        "first_name",
        "last_name",
        "title",
        "phone",
        "email",
      ])}
      {renderSection(i18n.t("Open opportunities"), "opportunity", overviewData.opportunities, [
        "name",
        "stage",
        "amount",
        "close_date",
      ])}
      <RelatedSection
        label={i18n.t("Orders")}
        entity="order"
        linkField={entity}
        id={id}
        title={title}
        section={overviewData.orders}
      >
        {overviewData.orders.items.map((order) => (
          <OrderSummaryRow key={order.record.id} order={order} />
        ))}
      </RelatedSection>
      {renderSection(i18n.t("Invoices"), "invoice", overviewData.invoices, [
        "number",
        "status",
        "invoice_date",
        "due_date",
        "total",
        "balance",
      ])}
      {entity === "account" &&
        renderSection(i18n.t("Unallocated payments"), "payment", overviewData.unallocated_payments, [
          "number",
          "payment_date",
          "amount",
          "reference",
        ])}
      {renderSection(i18n.t("Cases"), "case", overviewData.cases, ["number", "subject", "status", "priority"])}
      {renderSection(i18n.t("Feedback"), "feedback", overviewData.feedback, ["kind", "score", "comment", "given_at"])}
    </>
  );
}

const moneyField = { id: 0, name: "", label: "", kind: "decimal", money: true } as const;

function Balance({ balance }: { balance: { balance: unknown; overdue: unknown; unallocated?: unknown }[] }) {
  if (balance.length === 0) return null;
  return (
    <Paper withBorder p="md">
      {balance.map((owed) => (
        <Group key={JSON.stringify(owed)} gap="xl">
          <Text>
            {i18n.t("Balance")} <b>{<Value field={moneyField} value={owed.balance} />}</b>
          </Text>
          <Text>
            {i18n.t("Overdue")} <b>{<Value field={moneyField} value={owed.overdue} />}</b>
          </Text>
          {owed.unallocated !== undefined && (
            <Text>
              {i18n.t("Unallocated payments")} <b>{<Value field={moneyField} value={owed.unallocated} />}</b>
            </Text>
          )}
        </Group>
      ))}
    </Paper>
  );
}

interface RelatedSectionProps {
  label: string;
  entity: string;
  linkField: string; // the link field that refers to the customer
  id: string;
  title: string;
  section: Section<unknown>;
  children: ReactNode;
}

function RelatedSection({ label, entity, linkField, id, title, section, children }: RelatedSectionProps) {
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
          search={{ [linkField]: { id, title } } as never}
          aria-label={i18n.t("New: {what}", { what: label })}
        >
          {i18n.t("New")}
        </Anchor>
      </Group>
      {children}
      {section.more > 0 && (
        <Text size="sm" c="dimmed" mt="xs">
          <ViewAllLink {...{ entity, linkField, id }}>
            {i18n.t("{n, plural, one {and # more} other {and # more}}", { n: section.more })}
          </ViewAllLink>
        </Text>
      )}
    </Paper>
  );
}

function OrderSummaryRow({ order: { record, days_late, lines, shipments } }: { order: OrderSummary }) {
  return (
    <Stack gap={2} className={css.event} mb="sm">
      <Group gap="sm" justify="space-between">
        <Group gap="xs">
          <Anchor component={Link} to="/$entity/$id" params={{ entity: "order", id: record.id } as never} fw={600}>
            {String(record.number ?? i18n.t("Order"))}
          </Anchor>
          <Badge variant="light" tt="none">
            <FieldValue entity="order" item={record} name="status" />
          </Badge>
          {days_late > 0 && (
            <Text size="sm" c="red" fw={600}>
              {i18n.t("{n, plural, one {# day late} other {# days late}}", { n: days_late })}
            </Text>
          )}
        </Group>
        <Text fw={600}>
          <FieldValue entity="order" item={record} name="total" />
        </Text>
      </Group>
      <Text size="sm" c="dimmed">
        {i18n.t("Created")} <FieldValue entity="order" item={record} name="order_date" />
        {Boolean(record.shipped_date) && ` · ${i18n.t("Shipped")} `}
        {!record.shipped_date && record.status !== "cancelled" && ` · ${i18n.t("Not shipped yet")}`}
        <FieldValue entity="order" item={record} name="shipped_date" />
      </Text>
      {lines.map((line) => (
        <Group key={line.id} justify="space-between" wrap="nowrap" gap="sm">
          <Text size="sm">
            <FieldValue entity="order_line" item={line} name="quantity" />
            {" × "}
            {String(line.description ?? (line.product as { title?: string } | undefined)?.title ?? "")}
          </Text>
          <Text size="sm">
            <FieldValue entity="order_line" item={line} name="amount" />
          </Text>
        </Group>
      ))}
      {shipments.map((s) => (
        <Text key={s.id} size="sm" c="dimmed">
          {i18n.t("Shipment")}: {[s.carrier, s.tracking_number].filter(Boolean).join(" ")}{" "}
          <FieldValue entity="shipment" item={s} name="status" />
        </Text>
      ))}
    </Stack>
  );
}

// FieldValue shows the value of the named field of a record, or nothing if the entity has no such field.
function FieldValue({ entity, item, name }: { entity: string; item: Item; name: string }) {
  const field = useEntity(entity)?.fields.find((f) => f.name === name);
  return field ? <Value field={field} value={item[name]} /> : null;
}
