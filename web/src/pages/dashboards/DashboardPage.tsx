import { i18n } from "@lingui/core";
import { Alert, Button, Group, Menu, Select, Skeleton, Stack, Text, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useNavigate, useParams, useSearch } from "@tanstack/react-router";
import {
  type Card,
  type Dashboard,
  makeDashboard,
  placing,
  removeDashboard,
  useArrange,
  useDashboard,
  useDashboards,
  useSavedReports,
} from "../../api/reports";
import { useSession } from "../../api/who";
import { Deferred } from "../../ui/Deferred";
import { AsOf } from "../../ui/report/AsOf";
import { FileMenu } from "../../ui/report/FileMenu";
import { stockName } from "../../ui/report/names";
import { Schedules } from "../../ui/report/Schedules";
import { unsaved } from "../../ui/unsaved";
import { between } from "./arrange";
import classes from "./dashboard.module.css";
import { Naming } from "./Naming";
import { ReportCard } from "./ReportCard";

// DashboardPage shows the cards of a dashboard: the one of the address, or the first.
export function DashboardPage() {
  const { id } = useParams({ strict: false });
  const list = useDashboards();
  const first = list.data?.find((d) => d.name === "Sales") ?? list.data?.[0];
  const chosen = id ?? (list.data?.[0]?.shared ? first : list.data?.[0])?.id ?? "";
  const shown = useDashboard(chosen);
  const me = useSession().data?.actor;
  const { edit } = useSearch({ strict: false }) as { edit?: boolean };
  const navigate = useNavigate();
  const open = (to: string, edit?: true) => navigate({ to: `/dashboards/${to}`, search: { edit } as never });
  const copy = useMutation({
    mutationFn: async (of: { name: string; cards: Card[] }) => {
      const places = of.cards.map((c, i) => ({ report: c.report.id, place: i + 1, width: c.width }));
      return makeDashboard(of.name, places);
    },
    onSuccess: (made) => open(made, true),
    onError: unsaved,
  });
  const remove = useMutation({
    mutationFn: removeDashboard,
    onSuccess: () => navigate({ to: "/dashboards" }),
    onError: unsaved,
  });
  const dashboard = shown.data?.data;
  const current = dashboard ?? list.data?.find((d) => d.id === chosen);
  const mine = current?.by === me;
  const edits = mine && edit === true;
  const change = () => {
    if (mine) open(chosen, edits ? undefined : true);
    else if (dashboard)
      copy.mutate({ name: i18n.t("My {name}", { name: stockName(dashboard) }), cards: dashboard.cards });
  };
  return (
    <Stack gap="md">
      <Group justify="space-between">
        <Title order={1}>{current ? stockName(current) : i18n.t("Dashboards")}</Title>
        <Group gap="xs" mih={30}>
          <Deferred>
            <Choice list={list.data ?? []} me={me} chosen={chosen} onChoose={(to) => open(to)} />
            {dashboard && <FileMenu path={`dashboards/${chosen}/file`} name={stockName(dashboard)} />}
            {dashboard && <Schedules of={{ kind: "dashboard", id: chosen }} />}
            {dashboard && (
              <Button size="xs" variant={edits ? "filled" : "default"} loading={copy.isPending} onClick={change}>
                {edits ? i18n.t("Done") : mine ? i18n.t("Change") : i18n.t("Make it your own")}
              </Button>
            )}
            <Menu shadow="md" position="bottom-end">
              <Menu.Target>
                <Button size="xs" variant="default" rightSection={<span aria-hidden>▾</span>}>
                  {i18n.t("More")}
                </Button>
              </Menu.Target>
              <Menu.Dropdown>
                <Menu.Item onClick={() => copy.mutate({ name: i18n.t("My dashboard"), cards: [] })}>
                  {i18n.t("New dashboard")}
                </Menu.Item>
                {mine && (
                  <Menu.Item color="red" onClick={() => remove.mutate(chosen)}>
                    {i18n.t("Delete the dashboard")}
                  </Menu.Item>
                )}
              </Menu.Dropdown>
            </Menu>
          </Deferred>
        </Group>
      </Group>
      {shown.error && (
        <Alert color="red" title={i18n.t("This dashboard cannot be shown")}>
          {shown.error.message}
        </Alert>
      )}
      {dashboard ? (
        <Cards key={chosen} dashboard={dashboard} edits={edits} />
      ) : (
        !shown.error && <Skeleton height={500} />
      )}
      <AsOf rev={shown.data?.rev} asOf={shown.data?.asOf} />
    </Stack>
  );
}

function Choice(props: { list: Dashboard[]; me?: string; chosen: string; onChoose: (id: string) => void }) {
  const { list, me, chosen, onChoose } = props;
  const items = (some: Dashboard[]) => some.map((d) => ({ value: d.id, label: stockName(d) }));
  const own = items(list.filter((d) => d.by === me));
  return (
    <Select
      size="xs"
      w={200}
      aria-label={i18n.t("Dashboard")}
      data={[
        ...(own.length > 0 ? [{ group: i18n.t("Yours"), items: own }] : []),
        { group: i18n.t("Everybody’s"), items: items(list.filter((d) => d.by !== me)) },
      ]}
      value={chosen || null}
      allowDeselect={false}
      onChange={(id) => id && onChoose(id)}
    />
  );
}

function Cards({ dashboard, edits }: { dashboard: Dashboard & { cards: Card[] }; edits: boolean }) {
  const arrange = useArrange(dashboard.id);
  const { cards } = dashboard;
  // A new card comes first, where it is seen.
  const add = (report: string) => arrange.mutate(placing(dashboard.id, { report, place: between(cards, 0), width: 2 }));
  return (
    <>
      {edits && (
        <Group justify="space-between" align="end">
          <Naming dashboard={dashboard} />
          <AddCard onAdd={add} />
        </Group>
      )}
      {edits && (
        <Text size="sm" c="dimmed">
          {i18n.t("Drag a card to its place, or use its arrows. What you change is saved at once.")}
        </Text>
      )}
      {arrange.error && <Alert color="red">{arrange.error.message}</Alert>}
      <ul className={classes.grid} aria-label={i18n.t("Cards")}>
        {cards.map((card, i) => (
          <ReportCard key={card.id} cards={cards} at={i} edits={edits} onArrange={arrange.mutate} />
        ))}
      </ul>
      {cards.length === 0 && <Text c="dimmed">{i18n.t("There is no card here yet.")}</Text>}
    </>
  );
}

function AddCard({ onAdd }: { onAdd: (report: string) => void }) {
  const reports = useSavedReports().data ?? [];
  return (
    <Select
      w={300}
      label={i18n.t("Add a report")}
      placeholder={i18n.t("Choose a report")}
      searchable
      data={reports.map((r) => ({ value: r.id, label: stockName(r) }))}
      value={null}
      onChange={(id) => id && onAdd(id)}
      nothingFoundMessage={i18n.t("No report is called that.")}
    />
  );
}
