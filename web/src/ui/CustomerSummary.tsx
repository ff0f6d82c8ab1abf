import { i18n } from "@lingui/core";
import { Anchor, Group, Paper, Skeleton, Stack, Text, Title } from "@mantine/core";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { useEntity } from "../api/hooks";
import { type Section, useOverview } from "../api/overview";
import type { Item } from "../api/types";
import { titleOf } from "./title";
import { Value } from "./Value";

interface Props {
  entity: "account" | "contact";
  id: string;
  title: string;
}

const moneyField = { id: 0, name: "", label: "", kind: "decimal", money: true } as const;
const closedStatuses = new Set(["closed", "rejected", "duplicate", "cancelled", "delivered", "invoiced", "shipped"]);
const isOpen = (item: Item) => !closedStatuses.has(String(item.status));

// CustomerSummary shows a customer's balance, open items and recent activity, for use during a
// conversation.
export function CustomerSummary({ entity, id, title }: Props) {
  const overview = useOverview(entity, id, 5).data;
  if (!overview) return <Skeleton height={240} aria-label={i18n.t("Loading")} />;
  const balances = overview.total_balance ? [overview.total_balance] : overview.balance;
  const section = (items: Item[], more = 0): Section => ({ items, more });
  return (
    <Paper component="section" withBorder p="md" aria-label={i18n.t("Customer")}>
      <Title order={2} size="h5">
        <Anchor component={Link} to="/$entity/$id" params={{ entity, id } as never} inherit>
          {title}
        </Anchor>
      </Title>
      {balances.map((o) => (
        <Group key={JSON.stringify(o)} gap="md">
          <Text size="sm">
            {i18n.t("Balance")} <Value field={moneyField} value={o.balance} />
          </Text>
          {Number(o.overdue.amount) > 0 && (
            <Text size="sm" c="red" fw={600}>
              {i18n.t("Overdue")} <Value field={moneyField} value={o.overdue} />
            </Text>
          )}
        </Group>
      ))}
      <Stack gap="sm" mt="sm">
        <RelatedList
          label={i18n.t("Open cases")}
          entityName="case"
          section={section(overview.cases.items.filter(isOpen))}
          fieldName="status"
        />
        <RelatedList
          label={i18n.t("Open orders")}
          entityName="order"
          section={section(overview.orders.items.map((o) => o.record).filter(isOpen))}
          fieldName="status"
          note={(item) => {
            const n = overview.orders.items.find((o) => o.record.id === item.id)?.days_late ?? 0;
            return n > 0 && i18n.t("{n, plural, one {# day late} other {# days late}}", { n });
          }}
        />
        <RelatedList
          label={i18n.t("Open opportunities")}
          entityName="opportunity"
          section={overview.opportunities}
          fieldName="amount"
        />
        <RelatedList
          label={i18n.t("Recent activity")}
          entityName="activity"
          section={overview.activities}
          fieldName="at"
        />
      </Stack>
    </Paper>
  );
}

interface RelatedListProps {
  label: string;
  entityName: string;
  section: Section;
  fieldName: string;
  note?: (item: Item) => ReactNode;
}

function RelatedList({ label, entityName, section, fieldName, note }: RelatedListProps) {
  const entity = useEntity(entityName);
  const field = entity?.fields.find((f) => f.name === fieldName);
  if (!entity || section.items.length === 0) return null;
  return (
    <div>
      <Title order={3} size="h6">
        {label}
      </Title>
      {section.items.map((item) => (
        <Group key={item.id} gap="sm" mih={28} justify="space-between" wrap="nowrap">
          <Anchor
            component={Link}
            to="/$entity/$id"
            params={{ entity: entityName, id: item.id } as never}
            size="sm"
            truncate
          >
            {titleOf(entity, item) || entity.label}
          </Anchor>
          <Text size="xs" c="dimmed" style={{ whiteSpace: "nowrap" }}>
            {note?.(item) || (field && <Value field={field} value={item[fieldName]} />)}
          </Text>
        </Group>
      ))}
    </div>
  );
}
