import { i18n } from "@lingui/core";
import { Button, Group, Menu, Select, Skeleton, Stack, Text } from "@mantine/core";
import { useLocalStorage } from "@mantine/hooks";
import { useMutation } from "@tanstack/react-query";
import { useNavigate, useParams, useSearch } from "@tanstack/react-router";
import { Suspense } from "react";
import { api } from "../../api/client";
import { useCanExport, useSession } from "../../api/currentUser";
import { useCompanyCurrency } from "../../api/hooks";
import {
  addCardOps,
  type Card,
  createDashboard,
  type Dashboard,
  removeDashboard,
  useArrangeCards,
  useDashboard,
  useDashboards,
  useSavedReports,
} from "../../api/reports";
import { Deferred } from "../../ui/Deferred";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { Icon } from "../../ui/Icon";
import { lazy } from "../../ui/lazy";
import { notifySaveError } from "../../ui/notifySaveError";
import { PageHeader } from "../../ui/Panel";
import { AsOf } from "../../ui/report/AsOf";
import { BasisNote, coverageText } from "../../ui/report/Coverage";
import { CurrencySelect, noConversion } from "../../ui/report/CurrencySelect";
import { displayName } from "../../ui/report/names";
import { ReportExportMenu } from "../../ui/report/ReportExportMenu";
import { billingEntities, HeldBillingAlert } from "../reviews/HeldBillingAlert";
import { positionBefore } from "./arrange";
import { DashboardSettings } from "./DashboardSettings";
import classes from "./dashboard.module.css";
import { ReportCard } from "./ReportCard";

const Schedules = lazy(() => import("../../ui/report/Schedules").then((m) => ({ default: m.Schedules })));

const dashboardsByRole: Record<string, string> = { service: "Service", shipping: "Shipping", billing: "Accounting" };

// DashboardPage shows the dashboard named in the URL, or the default one.
export function DashboardPage() {
  const { id } = useParams({ strict: false });
  const list = useDashboards();
  const { actor: me, roles = [] } = useSession().data ?? {};
  const defaultName = roles.map((role) => dashboardsByRole[role]).find(Boolean) ?? "Sales";
  const defaultDashboard = list.data?.find((d) => d.name === defaultName) ?? list.data?.[0];
  const selectedID = id ?? (list.data?.[0]?.shared ? defaultDashboard : list.data?.[0])?.id ?? "";
  const [currency, setCurrency] = useLocalStorage({
    key: `tradepost.currency.${me}`,
    defaultValue: "",
    getInitialValueInEffect: false,
  });
  const dashboardQuery = useDashboard(selectedID, currency);
  const edit = Boolean(useSearch({ strict: false }).edit);
  const navigate = useNavigate();
  const openDashboard = (to: string, edit?: true) =>
    navigate({ to: "/dashboards/$id", params: { id: to }, search: { edit } });
  const createFromCards = useMutation({
    mutationFn: async (source: { name: string; cards: Card[] }) => {
      const placements = source.cards.map((c, i) => ({ report: c.report.id, position: i + 1, width: c.width }));
      return createDashboard(source.name, placements);
    },
    onSuccess: (createdID) => openDashboard(createdID, true),
    onError: notifySaveError,
  });
  const remove = useMutation({
    mutationFn: removeDashboard,
    onSuccess: () => navigate({ to: "/dashboards" }),
    onError: notifySaveError,
  });
  const dashboard = dashboardQuery.data?.data;
  const selectedDashboard = dashboard ?? list.data?.find((d) => d.id === selectedID);
  const hasAmounts =
    currency !== "" ||
    dashboard?.cards.some((c) => c.result?.currency || c.result?.columns.some((column) => column.name === "currency"));
  const companyCurrency = useCompanyCurrency();
  const pageCurrency = currency || companyCurrency || noConversion;
  const converted = dashboard?.cards.some((c) => c.result?.currency === pageCurrency);
  const isOwner = selectedDashboard?.owner === me;
  const editing = isOwner && edit === true;
  const editOrCopy = () => {
    if (isOwner) openDashboard(selectedID, editing ? undefined : true);
    else if (dashboard)
      createFromCards.mutate({ name: i18n.t("My {name}", { name: displayName(dashboard) }), cards: dashboard.cards });
  };
  const mayExport = useCanExport();
  const canExport = dashboard?.cards.some((card) => mayExport(card.report.entity));
  return (
    <Stack gap="sm">
      <PageHeader
        title={selectedDashboard ? displayName(selectedDashboard) : i18n.t("Dashboards")}
        note={converted && i18n.t("Amounts converted to {currency}", { currency: pageCurrency })}
        actions={
          <Deferred>
            <DashboardSelect
              list={list.data ?? []}
              me={me}
              selectedID={selectedID}
              onSelect={(to) => openDashboard(to)}
            />
            {hasAmounts && (
              <CurrencySelect
                size="xs"
                w={200}
                aria-label={i18n.t("Currency")}
                currency={pageCurrency}
                onChange={(code) => setCurrency(code === companyCurrency ? "" : code)}
              />
            )}
            {dashboard && canExport && (
              <ReportExportMenu
                request={(query) =>
                  api.getResponse("/dashboards/{id}/file", { path: { id: selectedID }, query: { ...query, currency } })
                }
                name={displayName(dashboard)}
              />
            )}
            {canExport && (
              <Suspense>
                <Schedules target={{ kind: "dashboard", id: selectedID }} />
              </Suspense>
            )}
            {dashboard && (
              <Button
                size="xs"
                variant={editing ? "filled" : "default"}
                loading={createFromCards.isPending}
                onClick={editOrCopy}
              >
                {editing ? i18n.t("Done") : isOwner ? i18n.t("Edit") : i18n.t("Customize")}
              </Button>
            )}
            <Menu shadow="md" position="bottom-end">
              <Menu.Target>
                <Button size="xs" variant="default" rightSection={<Icon name="expand" size={14} />}>
                  {i18n.t("More")}
                </Button>
              </Menu.Target>
              <Menu.Dropdown>
                <Menu.Item onClick={() => createFromCards.mutate({ name: i18n.t("My dashboard"), cards: [] })}>
                  {i18n.t("New dashboard")}
                </Menu.Item>
                {isOwner && (
                  <Menu.Item color="red" onClick={() => remove.mutate(selectedID)}>
                    {i18n.t("Delete dashboard")}
                  </Menu.Item>
                )}
              </Menu.Dropdown>
            </Menu>
          </Deferred>
        }
      />
      <ErrorAlert error={dashboardQuery.error} title={i18n.t("Could not load the dashboard")} />
      {dashboard ? (
        <Cards key={selectedID} dashboard={dashboard} editing={editing} currency={pageCurrency} />
      ) : (
        !dashboardQuery.error && <Skeleton height={500} />
      )}
      <AsOf rev={dashboardQuery.data?.rev} asOf={dashboardQuery.data?.asOf} />
    </Stack>
  );
}

function DashboardSelect(props: {
  list: Dashboard[];
  me?: string;
  selectedID: string;
  onSelect: (id: string) => void;
}) {
  const { list, me, selectedID, onSelect } = props;
  const toOptions = (dashboards: Dashboard[]) => dashboards.map((d) => ({ value: d.id, label: displayName(d) }));
  const ownOptions = toOptions(list.filter((d) => d.owner === me));
  return (
    <Select
      size="xs"
      w={140}
      aria-label={i18n.t("Dashboard")}
      data={[
        ...(ownOptions.length > 0 ? [{ group: i18n.t("Created by me"), items: ownOptions }] : []),
        { group: i18n.t("Shared"), items: toOptions(list.filter((d) => d.owner !== me)) },
      ]}
      value={selectedID || null}
      allowDeselect={false}
      onChange={(id) => id && onSelect(id)}
    />
  );
}

function Cards({
  dashboard,
  editing,
  currency,
}: {
  dashboard: Dashboard & { cards: Card[] };
  editing: boolean;
  currency: string;
}) {
  const arrange = useArrangeCards(dashboard.id);
  const { cards } = dashboard;
  const coverages = new Set(cards.flatMap((c) => (c.result ? coverageText(c.result) : [])));
  const coverageStated = coverages.size === 1;
  // Put a new card at the top, where the user can see it without scrolling.
  const add = (report: string) =>
    arrange.mutate(addCardOps(dashboard.id, { report, position: positionBefore(cards, 0), width: 2 }));
  return (
    <>
      {editing && (
        <Group justify="space-between" align="end">
          <DashboardSettings dashboard={dashboard} />
          <AddCard onAdd={add} />
        </Group>
      )}
      {editing && (
        <Text size="sm" c="dimmed">
          {i18n.t("Drag a widget or use its arrows to reorder it. Changes are saved automatically.")}
        </Text>
      )}
      <ErrorAlert error={arrange.error} />
      {cards.some((card) => billingEntities.includes(card.report.entity)) && <HeldBillingAlert />}
      {coverageStated && <BasisNote text={[...coverages][0]} />}
      <ul className={classes.grid} aria-label={i18n.t("Widgets")}>
        {cards.map((card, i) => (
          <ReportCard
            key={card.id}
            cards={cards}
            index={i}
            coverageStated={coverageStated}
            currency={currency}
            editing={editing}
            onArrange={arrange.mutate}
          />
        ))}
      </ul>
      {cards.length === 0 && <Text c="dimmed">{i18n.t("This dashboard has no reports yet.")}</Text>}
    </>
  );
}

function AddCard({ onAdd }: { onAdd: (report: string) => void }) {
  const reports = useSavedReports().data ?? [];
  return (
    <Select
      w={300}
      label={i18n.t("Add report")}
      placeholder={i18n.t("Select a report")}
      searchable
      data={reports.map((r) => ({ value: r.id, label: displayName(r) }))}
      value={null}
      onChange={(id) => id && onAdd(id)}
      nothingFoundMessage={i18n.t("No reports found")}
    />
  );
}
