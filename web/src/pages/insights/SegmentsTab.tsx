import { i18n } from "@lingui/core";
import { Alert, Anchor, MultiSelect, Skeleton } from "@mantine/core";
import { Suspense } from "react";
import type { Api } from "../../api/types";
import { describeSegment, modelLabel, segmentLabel, useSegmentLabel } from "../../ui/filter/segments";
import { lazy } from "../../ui/lazy";
import { Panel } from "../../ui/Panel";
import { Analysis, Columns, Settings } from "./Analysis";
import { Backtest } from "./Backtest";
import { CustomerList, Outcomes, SaveAsModel, useCustomerLimit } from "./Customers";
import { DataTable } from "./DataTable";
import { formatAmount, formatNumber } from "./format";
import { modelTerm, useModels } from "./models";
import { usePaths } from "./ScoreReasons";
import { Choice, FilterSetting, SourceChoice } from "./settings";
import { sourceOf } from "./source";
import { useAnalysis, useSetting, useSource } from "./useAnalysis";

const ChartCanvas = lazy(() => import("../../ui/report/ChartCanvas"));

const clusterCounts = Object.fromEntries([2, 3, 4, 5, 6, 7, 8, 9, 10].map((n) => [n, String(n)]));

export default function SegmentsTab() {
  const [source, setSource] = useSetting("source");
  const [method, setMethod] = useSetting("method", "rfm"); // KIND or KIND/MODEL
  const [clusters, setClusters] = useSetting("clusters", "4");
  const [fields, setFields] = useSetting("fields");
  const [filter, setFilter] = useSetting("filter");
  const [selection, setSelection] = useSetting("segment");
  const [limit, onMore] = useCustomerLimit();
  const paths = usePaths("account").filter((f) => ["integer", "decimal", "choice", "text", "bool"].includes(f.kind));
  const models = useModels().data?.items.filter((m) => m.fit && ["rfm", "clusters"].includes(m.kind)) ?? [];

  const [kind = "", model] = method.split("/");
  const prefix = `${method}/${clusters}/`; // other settings have other segments
  const segment = selection.startsWith(prefix) ? selection.slice(prefix.length) : "";
  const settings = { filter, source: model ? "" : source, ...(method === "clusters" && { clusters, fields }) };
  const query = useAnalysis(kind === "rfm" ? "/analytics/rfm" : "/analytics/clusters", {
    ...settings,
    model,
    segment,
    limit,
    backtest: true,
  });
  const { entity } = useSource(settings.source, query.data?.data);
  const select = ({ name }: Api["Segment"]) => setSelection(name === segment ? "" : prefix + name);
  return (
    <>
      <Settings>
        <Choice
          label={i18n.t("Method")}
          options={{
            rfm: modelTerm("rfm"),
            clusters: modelTerm("clusters"),
            ...Object.fromEntries(
              models.map((m) => [`${m.kind}/${m.name}`, `${i18n.t("Saved model")}: ${modelLabel(m.name)}`]),
            ),
          }}
          value={method}
          onChange={setMethod}
        />
        {method === "clusters" && (
          <>
            <Choice label={i18n.t("Segments")} options={clusterCounts} value={clusters} onChange={setClusters} />
            <MultiSelect
              size="xs"
              miw={240}
              searchable
              maxValues={10}
              label={i18n.t("Additional fields")}
              data={paths.map((f) => ({ value: f.name, label: f.label }))}
              value={fields.split(",").filter(Boolean)}
              onChange={(names) => setFields(names.join(","))}
            />
          </>
        )}
        {!model && <SourceChoice value={source} onChange={setSource} />}
        {!model && <SaveAsModel kind={kind} settings={settings} />}
        <FilterSetting entity={entity} value={filter} onChange={setFilter} />
      </Settings>
      <Analysis query={query}>
        {(result) => (
          <>
            {result.note && <Alert color="yellow">{result.note}</Alert>}
            <SegmentTable result={result} onSelect={select} />
            <Columns>
              <RevenueChart result={result} onSelect={select} />
              <CustomerList result={result} segment={result.segments.find((s) => s.name === segment)} onMore={onMore} />
            </Columns>
            {result.backtest && (
              <Backtest
                test={result.backtest}
                metric={i18n.t("Error in predicting who buys again (Brier score)")}
                baseline={modelTerm("average_rate")}
              >
                <Outcomes
                  rows={result.outcomes}
                  labels={[i18n.t("Segment"), i18n.t("Predicted buyers"), i18n.t("Actual buyers")]}
                />
              </Backtest>
            )}
          </>
        )}
      </Analysis>
    </>
  );
}

interface Props {
  result: Api["Segmentation"];
  onSelect: (segment: Api["Segment"]) => void;
}

function SegmentTable({ result, onSelect }: Props) {
  const paths = usePaths("account");
  return (
    <Panel title={i18n.t("Segments")}>
      <DataTable
        label={i18n.t("Segments")}
        rows={result.segments}
        columns={[
          {
            label: i18n.t("Segment"),
            cell: (s) => (
              <Anchor component="button" inherit style={{ whiteSpace: "nowrap" }} onClick={() => onSelect(s)}>
                {segmentLabel(s.name, result.segments, paths)}
              </Anchor>
            ),
          },
          { label: i18n.t("Description"), text: true, cell: (s) => describeSegment(s, paths) },
          { label: i18n.t("Customers"), cell: (s) => formatNumber(s.customers) },
          { label: sourceOf(result).recency, cell: (s) => formatNumber(s.customers ? s.average_recency : null) },
          { label: sourceOf(result).frequency, cell: (s) => formatNumber(s.customers ? s.average_orders : null, 1) },
          { label: i18n.t("Revenue"), cell: (s) => formatAmount(s.revenue, result.currency) },
        ]}
      />
    </Panel>
  );
}

function RevenueChart({ result: { segments, currency }, onSelect }: Props) {
  const labelOf = useSegmentLabel(segments);
  const rows = segments.map((s) => ({ filter: "", ...s }));
  const chart = {
    labels: segments.map((s) => labelOf(s.name)),
    series: [{ name: i18n.t("Revenue"), values: segments.map((s) => s.revenue), rows }],
    currency: currency || undefined,
    timeSeries: false,
  };
  return (
    <Panel title={i18n.t("Revenue")}>
      <Suspense fallback={<Skeleton height={340} />}>
        <ChartCanvas kind="bars" chart={chart} height={340} onOpen={(row) => onSelect(row as (typeof rows)[number])} />
      </Suspense>
    </Panel>
  );
}
