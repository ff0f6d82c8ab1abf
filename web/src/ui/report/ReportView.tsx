import { i18n } from "@lingui/core";
import { Skeleton, Text } from "@mantine/core";
import { useNavigate } from "@tanstack/react-router";
import { Suspense, useMemo, useState } from "react";
import { useSchema } from "../../api/hooks";
import type { ChartType, ReportParams, ReportResult } from "../../api/reports";
import { useTerritories } from "../../api/sites";
import { numberLocale } from "../format";
import { lazy } from "../lazy";
import { EmptyState } from "../Panel";
import { BigNumber } from "./BigNumber";
import { BasisNote, coverageText } from "./Coverage";
import { chartOf } from "./chart";
import { RecordsDialog, ReportTable } from "./ReportTable";
import classes from "./report.module.css";
import { drillDownOf, firstMeasureOf, isTerritory, type Row, type Shape, shapeOf, withTerritoryNames } from "./shape";

// Charts and pivot tables are loaded on demand, because most pages have none.
const Pivot = lazy(() => import("./Pivot").then((m) => ({ default: m.Pivot })));
const ChartCanvas = lazy(() => import("./ChartCanvas"));
const CountryMap = lazy(() => import("./CountryMap"));

interface Props {
  query: ReportParams;
  chartType: ChartType;
  result: ReportResult;
  name: string;
  height?: number; // chart height in pixels
  statedCurrency?: string; // the page already says that amounts are converted to it
  coverageStated?: boolean; // the page already says which records the result covers
}

// ReportView shows a report's result. It falls back to a table if the chart type does not fit.
export function ReportView({ query, chartType, result, name, height = 260, statedCurrency, coverageStated }: Props) {
  const schema = useSchema().data;
  const coded = useMemo(() => schema && shapeOf(schema, query, result), [schema, query, result]);
  const territories = useTerritories(Boolean(coded?.groups.some(isTerritory))).data;
  const shape = useMemo(() => coded && withTerritoryNames(coded, territories ?? []), [coded, territories]);
  if (!shape) return null;
  return (
    <>
      {shape.rows.length === 0 && shape.groups.length > 0 ? (
        <EmptyState
          icon="chart"
          title={i18n.t("Nothing to show")}
          hint={i18n.t("No records match the report’s filter and period.")}
        />
      ) : (
        <ReportBody
          shape={shape}
          entity={query.entity}
          chartType={effectiveChartType(chartType, shape)}
          name={name}
          height={height}
        />
      )}
      {!coverageStated && <BasisNote text={coverageText(result)} />}
      {shape.groups.some((g) => g.overlapping) && (
        <BasisNote text={i18n.t("A record can be in several groups. Totals count it once.")} />
      )}
      <ExclusionNotes result={result} statedCurrency={statedCurrency} />
    </>
  );
}

// effectiveChart returns the requested chart type if it fits the number of groups, and "table" otherwise.
function effectiveChartType(chartType: ChartType, shape: Pick<Shape, "groups">): ChartType {
  const groups = shape.groups.length;
  if (chartType === "number") return groups === 0 ? chartType : "table";
  if (chartType === "pivot") return groups === 2 ? chartType : "table";
  if (groups === 0 || groups > 2) return "table";
  if (chartType === "funnel" && shape.groups[0]?.overlapping) return "bars"; // its steps would look like parts of a whole
  return groups === 2 && (chartType === "funnel" || chartType === "map") ? "bars" : chartType;
}

function ReportBody(props: { shape: Shape; entity: string; chartType: ChartType; name: string; height: number }) {
  const { shape, entity, chartType, name, height } = props;
  const navigate = useNavigate();
  const chart = useMemo(() => (shape.groups.length > 0 ? chartOf(shape) : undefined), [shape]);
  const [lookup, setLookup] = useState<ReportParams>();
  const openRecords = (row: Row) => {
    const target = drillDownOf(shape, row, shape.measures[0]);
    if (target.lookup) setLookup(target.lookup);
    else navigate({ to: "/$entity", params: { entity }, search: { filter: target.filter } });
  };
  if (chartType === "number") return <BigNumber entity={entity} shape={shape} />;
  if (chartType === "pivot")
    return (
      <Suspense fallback={<Skeleton height={height} />}>
        <Pivot entity={entity} shape={shape} label={name} />
      </Suspense>
    );
  const table = <ReportTable entity={entity} shape={shape} label={name} />;
  if (chartType === "table" || !chart) return table;
  // A funnel and a map can show only one series, so several are drawn as bars.
  const kind = chart.series.length > 1 && (chartType === "funnel" || chartType === "map") ? "bars" : chartType;
  return (
    <>
      <Suspense fallback={<Skeleton height={height} />}>
        {kind === "map" ? (
          <CountryMap shape={firstMeasureOf(shape)} onOpen={openRecords} />
        ) : (
          <ChartCanvas kind={kind} chart={chart} height={height} onOpen={(row) => openRecords(row as Row)} />
        )}
      </Suspense>
      <details className={classes.numbers}>
        <summary aria-label={`${i18n.t("Show data")}: ${name}`}>{i18n.t("Show data")}</summary>
        {table}
      </details>
      <Suspense>{lookup && <RecordsDialog lookup={lookup} onClose={() => setLookup(undefined)} />}</Suspense>
    </>
  );
}

// ExclusionNotes says which currency the amounts were converted to, and which records the report leaves out.
function ExclusionNotes({ result, statedCurrency }: { result: ReportResult; statedCurrency?: string }) {
  const { currency, missing_rates: missingRates = [] } = result;
  const counts: [string, number | undefined][] = [
    [i18n.t("Rows not shown but included in the total"), result.omitted],
    [i18n.t("Records excluded because of mixed currencies"), result.mixed],
  ];
  const warnings = counts.flatMap(([text, n]) => (n ? [`${text}: ${n.toLocaleString(numberLocale())}.`] : []));
  if (result.linked_sums) {
    warnings.push(`${i18n.t("A linked record counts once for every record that links to it")}: ${result.linked_sums}.`);
  }
  if (missingRates.length > 0) {
    const list = missingRates
      .map((m) => `${m.records.toLocaleString(numberLocale())} (${m.currency || "–"})`)
      .join(", ");
    warnings.push(`${i18n.t("Records excluded because of a missing exchange rate")}: ${list}.`);
  }
  return (
    <>
      {currency && currency !== statedCurrency && <BasisNote text={i18n.t("Converted to {currency}", { currency })} />}
      {warnings.length > 0 && (
        <Text size="xs" c="var(--app-warning)">
          {warnings.join(" ")}
        </Text>
      )}
    </>
  );
}
