import { i18n } from "@lingui/core";
import { Text } from "@mantine/core";
import { useEntity } from "../../api/hooks";
import { useDashboards } from "../../api/reports";
import type { Api } from "../../api/types";
import { AnchorLink } from "../../ui/links";
import { Panel } from "../../ui/Panel";
import { bucketLabel } from "../../ui/report/buckets";
import { DrillDownLink } from "../../ui/report/ReportTable";
import { Analysis, Columns, Figures, Settings } from "./Analysis";
import { Backtest } from "./Backtest";
import { DataTable } from "./DataTable";
import { DrillChart } from "./DrillChart";
import { formatAmount, formatNumber, formatPercent } from "./format";
import { Choice, FilterSetting, ModelChoice, SourceChoice } from "./settings";
import { sourceOf } from "./source";
import { useAnalysis, useSetting, useSource } from "./useAnalysis";

type Forecast = Api["Forecast"];

export default function ForecastTab() {
  const [source, setSource] = useSetting("source");
  const seesTotals = [useEntity("order"), useEntity("invoice")].find(Boolean)?.fields.some((f) => f.name === "total");
  const [measure, setMeasure] = useSetting("measure", seesTotals ? "revenue" : "orders");
  const [period, setPeriod] = useSetting("period", "month");
  const [filter, setFilter] = useSetting("filter");
  const [model, setModel] = useSetting("model");
  const query = useAnalysis("/analytics/forecast", model ? { model } : { measure, period, filter, source });
  const documents = useSource(model ? "" : source, query.data?.data);
  const measures = { revenue: i18n.t("Revenue"), orders: documents.plural };
  const periods = { day: i18n.t("Day"), week: i18n.t("Week"), month: i18n.t("Month") };
  return (
    <>
      <Settings>
        <ModelChoice kinds={["forecast"]} value={model} onChange={setModel} />
        {!model && (
          <>
            {seesTotals && <Choice label={i18n.t("Metric")} options={measures} value={measure} onChange={setMeasure} />}
            <Choice label={i18n.t("Period")} options={periods} value={period} onChange={setPeriod} />
            <SourceChoice value={source} onChange={setSource} />
            <FilterSetting entity={documents.entity} value={filter} onChange={setFilter} />
          </>
        )}
      </Settings>
      <Analysis query={query} alternative={<WeightedForecastLink />}>
        {(f) => (
          <>
            <Overview title={measures[f.measure]} f={f} />
            <Columns>
              <Predictions f={f} />
              <Accuracy f={f} />
            </Columns>
          </>
        )}
      </Analysis>
    </>
  );
}

// WeightedForecastLink leads to the forecast that needs no sales history.
function WeightedForecastLink() {
  const id = useDashboards().data?.find((d) => d.name === "Sales")?.id;
  if (!useEntity("opportunity") || !id) return null;
  return (
    <AnchorLink to="/dashboards/$id" params={{ id }} size="sm" underline="always">
      {i18n.t("See the forecast from open opportunities")}
    </AnchorLink>
  );
}

const formatValue = (f: Forecast, n?: number) =>
  f.measure === "orders" ? formatNumber(n, 1) : formatAmount(n, f.currency);

const actualLink = (f: Forecast, p: Api["SalesPeriod"]) => (
  <DrillDownLink entity={sourceOf(f).entity} filter={p.filter}>
    {formatValue(f, p.value)}
  </DrillDownLink>
);

const periodColumn = (f: Forecast) => ({
  label: i18n.t("Period"),
  cell: (p: { from: string }) => bucketLabel(f.period, p.from),
});

function baselineLabel(name: string, period: Forecast["period"]) {
  if (name !== "seasonal_naive") return i18n.t("Repeat the last period");
  return period === "day" ? i18n.t("Repeat the last week") : i18n.t("Repeat the last year");
}

function patternOf({ method: { phi, season, baseline }, history, period }: Forecast) {
  if (baseline) return i18n.t("Uses the baseline: {name}", { name: baselineLabel(baseline, period) });
  if (history.length < 2 * { day: 7, week: 52, month: 12 }[period])
    return i18n.t("Too little history to find seasonality");
  if (phi) return season ? i18n.t("Trend and seasonality found") : i18n.t("Trend found");
  return season ? i18n.t("Seasonality found") : i18n.t("No clear trend or seasonality");
}

function Overview({ title, f }: { title: string; f: Forecast }) {
  const history = f.history.slice(f.period === "month" ? -48 : -112);
  const past = history.map(() => null);
  const labels = [...history, ...f.forecast].map((p) => bucketLabel(f.period, p.from));
  const period = labels[history.length];
  const figures: Parameters<typeof Figures>[0]["items"] = [
    [
      i18n.t("Forecast: {period}", { period: `${period} – ${labels.at(-1)}` }),
      formatValue(
        f,
        f.forecast.reduce((sum, p) => sum + p.value, 0),
      ),
    ],
    [i18n.t("Forecast: {period}", { period }), formatValue(f, f.forecast[0]?.value)],
  ];
  if (f.partial) figures.push([i18n.t("So far: {period}", { period }), actualLink(f, f.partial)]);
  return (
    <Panel title={title} note={patternOf(f)}>
      <Figures items={figures} />
      <DrillChart
        kind="line"
        entity={sourceOf(f).entity}
        chart={{
          labels,
          currency: f.currency,
          timeSeries: true,
          series: [
            { name: i18n.t("Actual"), values: history.map((p) => p.value), rows: history },
            { name: i18n.t("Forecast"), values: [...past, ...f.forecast.map((p) => p.value)], rows: [], dashed: true },
          ],
          bands: ([80, 95] as const).map((level) => [
            ...past,
            ...f.forecast.map((p): [number, number] => [p[`low${level}`], p[`high${level}`]]),
          ]),
        }}
      >
        <DataTable
          label={i18n.t("Actual")}
          rows={history.toReversed()}
          columns={[periodColumn(f), { label: title, cell: (p) => actualLink(f, p) }]}
        />
      </DrillChart>
    </Panel>
  );
}

function Predictions({ f }: { f: Forecast }) {
  const interval = (level: 80 | 95) => ({
    label: i18n.t("{level} interval", { level: formatPercent(level / 100) }),
    cell: (p: Api["ForecastPeriod"]) => `${formatValue(f, p[`low${level}`])} – ${formatValue(f, p[`high${level}`])}`,
  });
  return (
    <Panel title={i18n.t("Forecast")}>
      <DataTable
        label={i18n.t("Forecast")}
        rows={f.forecast}
        columns={[
          periodColumn(f),
          { label: i18n.t("Forecast"), cell: (p) => formatValue(f, p.value) },
          interval(80),
          interval(95),
        ]}
      />
    </Panel>
  );
}

function Accuracy({ f }: { f: Forecast }) {
  if (!f.backtest) return <Panel title={i18n.t("Back-test")}>{f.note}</Panel>;
  const baseline = baselineLabel(f.backtest.baseline_name, f.period);
  return (
    <Backtest
      test={f.backtest}
      metric={i18n.t("Error as a share of the actual values")}
      baseline={baseline}
      format={(n) => formatPercent(n, 1)}
    >
      {f.method.baseline && (
        <Text size="sm">
          {i18n.t("The model was no more accurate, so the forecast and its intervals come from the baseline.")}
        </Text>
      )}
      {f.tested ? (
        <TestedPeriods f={f} tested={f.tested} baseline={baseline} />
      ) : (
        i18n.t("This back-test covers the whole company.")
      )}
    </Backtest>
  );
}

function TestedPeriods({ f, tested, baseline }: { f: Forecast; tested: Api["ForecastTest"]; baseline: string }) {
  const rows = f.history.slice(-tested.model.length).map((p, i) => ({ ...p, i }));
  const series = [
    { name: i18n.t("Actual"), values: rows.map((p) => p.value), rows },
    { name: i18n.t("This model"), values: tested.model, rows: [], dashed: true },
    { name: baseline, values: tested.baseline, rows: [], dashed: true },
  ];
  const labels = rows.map((p) => bucketLabel(f.period, p.from));
  return (
    <>
      <Text size="sm" c="dimmed">
        {i18n.t("The 80% interval contained {share} of the actual values.", { share: formatPercent(tested.coverage) })}
      </Text>
      <DrillChart
        kind="line"
        entity={sourceOf(f).entity}
        height={200}
        chart={{ labels, series, currency: f.currency, timeSeries: true }}
      >
        <DataTable
          label={i18n.t("Back-test")}
          rows={rows}
          columns={[
            periodColumn(f),
            ...series.map((s) => ({ label: s.name, cell: (p: { i: number }) => formatValue(f, s.values[p.i]) })),
          ]}
        />
      </DrillChart>
    </>
  );
}
