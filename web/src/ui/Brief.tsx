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

const money = { id: 0, name: "", label: "", kind: "decimal", money: true } as const;
const ended = new Set(["closed", "rejected", "duplicate", "cancelled", "delivered", "invoiced", "shipped"]);
const running = (item: Item) => !ended.has(String(item.status));

// Brief is what one has to know of a customer while one talks to him: what is open, and what was said last.
export function Brief({ entity, id, title }: Props) {
  const overview = useOverview(entity, id, 5).data;
  if (!overview) return <Skeleton height={240} aria-label={i18n.t("Loading")} />;
  const owed = overview.in_all ? [overview.in_all] : overview.balance;
  const section = (items: Item[], more = 0): Section => ({ items, more });
  return (
    <Paper component="section" withBorder p="md" aria-label={i18n.t("Customer")}>
      <Title order={2} size="h5">
        <Anchor component={Link} to="/$entity/$id" params={{ entity, id } as never} inherit>
          {title}
        </Anchor>
      </Title>
      {owed.map((o) => (
        <Group key={JSON.stringify(o)} gap="md">
          <Text size="sm">
            {i18n.t("Balance")} <Value field={money} value={o.balance} />
          </Text>
          {Number(o.overdue.amount) > 0 && (
            <Text size="sm" c="red" fw={600}>
              {i18n.t("Overdue")} <Value field={money} value={o.overdue} />
            </Text>
          )}
        </Group>
      ))}
      <Stack gap="sm" mt="sm">
        <Part
          label={i18n.t("Open cases")}
          of="case"
          section={section(overview.cases.items.filter(running))}
          shows="status"
        />
        <Part
          label={i18n.t("Orders under way")}
          of="order"
          section={section(overview.orders.items.map((o) => o.record).filter(running))}
          shows="status"
          note={(item) => {
            const n = overview.orders.items.find((o) => o.record.id === item.id)?.days_late ?? 0;
            return n > 0 && i18n.t("{n, plural, one {# day late} other {# days late}}", { n });
          }}
        />
        <Part label={i18n.t("Open opportunities")} of="opportunity" section={overview.opportunities} shows="amount" />
        <Part label={i18n.t("Last contacts")} of="activity" section={overview.activities} shows="at" />
      </Stack>
    </Paper>
  );
}

interface PartProps {
  label: string;
  of: string;
  section: Section;
  shows: string;
  note?: (item: Item) => ReactNode;
}

function Part({ label, of, section, shows, note }: PartProps) {
  const entity = useEntity(of);
  const field = entity?.fields.find((f) => f.name === shows);
  if (!entity || section.items.length === 0) return null;
  return (
    <div>
      <Title order={3} size="h6">
        {label}
      </Title>
      {section.items.map((item) => (
        <Group key={item.id} gap="sm" mih={28} justify="space-between" wrap="nowrap">
          <Anchor component={Link} to="/$entity/$id" params={{ entity: of, id: item.id } as never} size="sm" truncate>
            {titleOf(entity, item) || entity.label}
          </Anchor>
          <Text size="xs" c="dimmed" style={{ whiteSpace: "nowrap" }}>
            {note?.(item) || (field && <Value field={field} value={item[shows]} />)}
          </Text>
        </Group>
      ))}
    </div>
  );
}
