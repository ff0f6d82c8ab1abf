import { i18n } from "@lingui/core";
import { Text } from "@mantine/core";
import type { Api } from "../../api/types";
import { useSegmentLabel, useSegments } from "../../ui/filter/segments";
import { formatDate, numberFormat } from "../../ui/format";
import { Panel } from "../../ui/Panel";
import { DrillDownLink } from "../../ui/report/ReportTable";
import { Analysis, Columns, Figures, Settings } from "./Analysis";
import { DataTable } from "./DataTable";
import { DrillChart } from "./DrillChart";
import { formatAmount } from "./format";
import { Choice, FilterSetting, ModelChoice, SourceChoice } from "./settings";
import { sourceOf } from "./source";
import { useAnalysis, useSetting, useSource } from "./useAnalysis";

type Trends = Api["Trends"];
type Trend = Api["Trend"];

const groupings = (): Record<string, string> => ({
  product: i18n.t("Product"),
  family: i18n.t("Product family"),
  region: i18n.t("Sales region"),
  segment: i18n.t("Segment"),
  account: i18n.t("Account"),
  "account.industry": i18n.t("Industry"),
  owner: i18n.t("Owner"),
});

export default function TrendsTab() {
  const [source, setSource] = useSetting("source");
  const [by, setBy] = useSetting("by", "product");
  const byLine = by === "product" || by === "family";
  const [days, setDays] = useSetting("days", "90");
  const [compare, setCompare] = useSetting("compare", "previous");
  const [model, setModel] = useSetting("model");
  const [filter, setFilter] = useSetting(byLine ? "line_filter" : "filter");
  const query = useAnalysis("/analytics/trends", {
    by,
    days,
    compare,
    filter,
    source,
    model: by === "segment" ? model : "",
  });
  const { entity } = useSource(source, query.data?.data);
  const options = groupings();
  if (entity === "invoice" && by !== "region") delete options.region; // only orders have one
  const lengths = [30, 90, 180, 365].map((n) => [
    n,
    numberFormat({ style: "unit", unit: "day", unitDisplay: "long" }).format(n),
  ]);
  const comparisons = { previous: i18n.t("Previous period"), year: i18n.t("A year earlier") };
  return (
    <>
      <Settings>
        <Choice label={i18n.t("Group by")} options={options} value={by} onChange={setBy} />
        {by === "segment" && <ModelChoice kinds={["rfm", "clusters"]} value={model} onChange={setModel} />}
        <Choice label={i18n.t("Period")} options={Object.fromEntries(lengths)} value={days} onChange={setDays} />
        <Choice label={i18n.t("Compare with")} options={comparisons} value={compare} onChange={setCompare} />
        <SourceChoice value={source} onChange={setSource} />
        <FilterSetting entity={byLine ? `${entity}_line` : entity} value={filter} onChange={setFilter} />
      </Settings>
      <Analysis query={query}>
        {(trends) => (
          <>
            <Totals trends={trends} />
            <Columns>
              <Changes title={i18n.t("Largest increases")} trends={trends} rows={trends.grew} />
              <Changes title={i18n.t("Largest decreases")} trends={trends} rows={trends.shrank} />
            </Columns>
          </>
        )}
      </Analysis>
    </>
  );
}

const link = (trends: Trends, p: Api["SalesPeriod"]) => (
  <DrillDownLink entity={trends.entity} filter={p.filter}>
    {formatAmount(p.value, trends.currency)}
  </DrillDownLink>
);

function changeText({ currency }: Trends, { change, growth }: Trend) {
  const amount = (change > 0 ? "+" : "") + formatAmount(change, currency);
  if (typeof growth !== "number") return amount;
  return `${amount} (${numberFormat({ style: "percent", signDisplay: "exceptZero" }).format(growth)})`;
}

function Totals({ trends }: { trends: Trends }) {
  const { previous, current } = trends.total;
  const dates = (p: Api["SalesPeriod"]) => `${formatDate(p.from)} – ${formatDate(p.to)}`;
  return (
    <Panel
      title={i18n.t("Revenue")}
      note={trends.entity.endsWith("_line") ? i18n.t("Sum of line amounts") : sourceOf(trends).totals}
    >
      <Figures
        items={[
          [dates(previous), link(trends, previous)],
          [dates(current), link(trends, current)],
          [i18n.t("Difference"), changeText(trends, trends.total)],
        ]}
      />
      {trends.first_order && (
        <Text size="sm" c="var(--app-warning)">
          {i18n.t("The first sale is dated {day}, so the earlier period may be incomplete.", {
            day: formatDate(trends.first_order),
          })}
        </Text>
      )}
      {trends.by === "segment" && (
        <Text size="sm" c="dimmed">
          {i18n.t("Each account counts in its latest segment, so segments of recent buyers tend to grow.")}
        </Text>
      )}
    </Panel>
  );
}

function Changes({ title, trends, rows }: { title: string; trends: Trends; rows: Trend[] }) {
  const [model] = useSetting("model");
  const segments = useSegments(trends.by === "segment").data;
  const segmentLabel = useSegmentLabel(segments?.filter((s) => s.model === model));
  if (rows.length === 0) return <Panel title={title} note={i18n.t("None")} />;
  const nameOf = (t: Trend) => (trends.by === "segment" ? segmentLabel(t.name) : t.name) || i18n.t("(empty)");
  const periods = [
    { name: i18n.t("Earlier period"), of: (t: Trend) => t.previous },
    { name: i18n.t("Current period"), of: (t: Trend) => t.current },
  ];
  return (
    <Panel title={title}>
      <DrillChart
        kind="bars"
        entity={trends.entity}
        height={70 + 26 * Math.max(trends.grew.length, trends.shrank.length)}
        chart={{
          labels: rows.map(nameOf),
          series: periods.map(({ name, of }) => ({ name, values: rows.map((t) => of(t).value), rows: rows.map(of) })),
          currency: trends.currency,
          timeSeries: false,
        }}
      />
      <DataTable
        label={title}
        rows={rows}
        columns={[
          { label: groupings()[trends.by] ?? trends.by, cell: nameOf },
          ...periods.map(({ name, of }) => ({ label: name, cell: (t: Trend) => link(trends, of(t)) })),
          { label: i18n.t("Difference"), cell: (t) => changeText(trends, t) },
        ]}
      />
    </Panel>
  );
}
