import { i18n } from "@lingui/core";
import { Anchor, Badge, Grid, Group, Paper, SegmentedControl, SimpleGrid, Stack, Text, Title } from "@mantine/core";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { useSession } from "../../api/currentUser";
import { useEntity } from "../../api/hooks";
import type { Field, Item, Money } from "../../api/types";
import { iconOf } from "../../shell/areas";
import { Icon } from "../../shell/Icon";
import { useOpenReviewCount } from "../../shell/Navigation";
import { recentVisits } from "../../shell/recent";
import { choiceLabel } from "../../ui/labels";
import classes from "./home.module.css";
import { formatShortDate } from "./shortDate";
import {
  type OwnerFilter,
  type StageTotal,
  type Todo,
  totalsByCurrency,
  useOpenOpportunities,
  useOwnerFilter,
  useStageTotals,
  useTodos,
} from "./today";

// HomePage shows the user's upcoming work and sales pipeline.
export function HomePage() {
  const { data: session } = useSession();
  const [ownerFilter, setOwnerFilter] = useOwnerFilter();
  if (!session) return null;
  return (
    <Stack gap="md">
      <Group justify="space-between">
        <Title order={1}>{i18n.t("Home")}</Title>
        <SegmentedControl
          aria-label={i18n.t("Filter by owner")}
          size="xs"
          value={ownerFilter}
          onChange={(value) => setOwnerFilter(value as OwnerFilter)}
          data={[
            { value: "mine", label: i18n.t("Mine") },
            { value: "branch", label: i18n.t("Everyone") },
          ]}
        />
      </Group>
      <HomeContent actor={ownerFilter === "mine" ? session.actor : undefined} me={session.actor} />
    </Stack>
  );
}

function HomeContent({ actor, me }: { actor?: string; me: string }) {
  const todos = useTodos(actor);
  const opportunities = useOpenOpportunities(actor);
  const stageTotals = useStageTotals(actor);
  const openReviewCount = useOpenReviewCount();
  const recent = recentVisits(me).slice(0, 8);
  const overdueCount = todos.data?.filter((d) => d.overdue).length;
  return (
    <>
      <SimpleGrid cols={{ base: 2, md: 4 }} spacing="md">
        <Metric label={i18n.t("Due this week")} value={todos.data?.length} />
        <Metric label={i18n.t("Overdue")} value={overdueCount} urgent={Boolean(overdueCount)} />
        <Metric
          label={i18n.t("Needs review")}
          value={openReviewCount.data}
          to="/reviews"
          urgent={Boolean(openReviewCount.data)}
        />
        <Metric
          label={i18n.t("Open pipeline")}
          value={stageTotals.data && totalsByCurrency(stageTotals.data).map(formatMoney).join(" · ")}
        />
      </SimpleGrid>
      <Grid gap="md">
        <Grid.Col span={{ base: 12, md: 7 }}>
          <Stack gap="md">
            <Card
              title={i18n.t("To do")}
              empty={todos.data?.length === 0 && i18n.t("Nothing is due in the next seven days.")}
            >
              {todos.data?.map((d) => (
                <TodoRow key={`${d.id}${d.kind}`} todo={d} />
              ))}
            </Card>
            <Card
              title={i18n.t("Opportunities closing soon")}
              empty={opportunities.data?.items.length === 0 && i18n.t("No open opportunities.")}
            >
              {opportunities.data?.items.map((o) => (
                <OpportunityRow key={o.id} item={o} />
              ))}
            </Card>
          </Stack>
        </Grid.Col>
        <Grid.Col span={{ base: 12, md: 5 }}>
          <Stack gap="md">
            <Card
              title={i18n.t("Open opportunities by stage")}
              empty={stageTotals.data?.length === 0 && i18n.t("No open opportunities.")}
            >
              {stageTotals.data && <Funnel stageTotals={stageTotals.data} />}
            </Card>
            <Card
              title={i18n.t("Recently viewed")}
              empty={recent.length === 0 && i18n.t("Records you open will appear here.")}
            >
              {recent.map((v) => (
                <li key={v.id} className={classes.row}>
                  <Icon name={iconOf(v.entity)} size={16} />
                  <Anchor component={Link} to={`/${v.entity}/${v.id}`} size="sm" truncate>
                    {v.title}
                  </Anchor>
                </li>
              ))}
            </Card>
          </Stack>
        </Grid.Col>
      </Grid>
    </>
  );
}

function Metric(props: { label: string; value?: number | string; urgent?: boolean; to?: string }) {
  const { label, value = "–", urgent } = props;
  const formatted = typeof value === "number" ? value.toLocaleString(i18n.locale) : value || "0";
  return (
    <Paper withBorder p="md">
      <Text size="sm" c="dimmed">
        {props.to ? (
          <Anchor component={Link} to={props.to} size="sm">
            {label}
          </Anchor>
        ) : (
          label
        )}
      </Text>
      <Text className={classes.figure} data-urgent={urgent || undefined}>
        {formatted}
      </Text>
    </Paper>
  );
}

function Card({ title, empty, children }: { title: string; empty?: string | false; children: ReactNode }) {
  return (
    <Paper withBorder p="md" component="section">
      <Title order={2} size="h3" mb="xs">
        {title}
      </Title>
      {empty ? (
        <Text size="sm" c="dimmed">
          {empty}
        </Text>
      ) : (
        <ul className={classes.rows}>{children}</ul>
      )}
    </Paper>
  );
}

function TodoRow({ todo: d }: { todo: Todo }) {
  const kindLabel = {
    task: i18n.t("Task"),
    reminder: i18n.t("Reminder"),
    respond: i18n.t("Response due"),
    resolve: i18n.t("Resolution due"),
  }[d.kind];
  return (
    <li className={classes.row}>
      <div className={classes.wide}>
        <Anchor component={Link} to={`/${d.entity}/${d.id}`} size="sm">
          {d.title}
        </Anchor>
        <Text size="xs" c="dimmed">
          {[kindLabel, d.account].filter(Boolean).join(" · ")}
        </Text>
      </div>
      {d.overdue && (
        <Badge color="red.9" size="sm">
          {i18n.t("Overdue")}
        </Badge>
      )}
      <Text size="sm" className={classes.end}>
        {formatShortDate(d.due)}
      </Text>
    </li>
  );
}

function OpportunityRow({ item: o }: { item: Item }) {
  const stageLabel = useStageLabel();
  return (
    <li className={classes.row}>
      <div className={classes.wide}>
        <Anchor component={Link} to={`/opportunity/${o.id}`} size="sm">
          {String(o.name ?? "")}
        </Anchor>
        <Text size="xs" c="dimmed">
          {stageLabel(String(o.stage ?? ""))}
          {o.close_date ? ` · ${formatShortDate(String(o.close_date))}` : ""}
        </Text>
      </div>
      <Text size="sm" className={classes.end}>
        {o.amount ? formatMoney(o.amount as Money) : ""}
      </Text>
    </li>
  );
}

function Funnel({ stageTotals: unsorted }: { stageTotals: StageTotal[] }) {
  const stageLabel = useStageLabel();
  const stageOrder =
    useEntity("opportunity")
      ?.fields.find((f) => f.name === "stage")
      ?.options?.map((o) => o.value) ?? [];
  const stageTotals = unsorted.toSorted((a, b) => stageOrder.indexOf(a.stage) - stageOrder.indexOf(b.stage));
  const max = Math.max(...stageTotals.map((s) => Number(s.sum.amount)), 1);
  return stageTotals.map((s) => (
    <li key={s.stage + s.sum.currency} className={classes.step}>
      <Group justify="space-between" wrap="nowrap" gap="xs">
        <Text size="sm" truncate>
          {stageLabel(s.stage)} <span className={classes.count}>{s.count.toLocaleString(i18n.locale)}</span>
        </Text>
        <Text size="sm" className={classes.end}>
          {s.sum.currency && formatMoney(s.sum)}
        </Text>
      </Group>
      <svg className={classes.bar} viewBox="0 0 100 1" preserveAspectRatio="none" aria-hidden="true">
        <rect width={(Number(s.sum.amount) / max) * 100} height="1" />
      </svg>
    </li>
  ));
}

function useStageLabel(): (value: string) => string {
  const field: Pick<Field, "options"> = useEntity("opportunity")?.fields.find((f) => f.name === "stage") ?? {};
  return (value) => choiceLabel(field, value);
}

const formatMoney = (m: Money) =>
  Number(m.amount).toLocaleString(i18n.locale, { style: "currency", currency: m.currency, maximumFractionDigits: 0 });
