import { i18n } from "@lingui/core";
import { Skeleton, Text } from "@mantine/core";
import { useNavigate } from "@tanstack/react-router";
import { Suspense, useMemo } from "react";
import { useSchema } from "../../api/hooks";
import type { ChartType, ReportParams, ReportResult } from "../../api/reports";
import { lazy } from "../lazy";
import { BigNumber } from "./BigNumber";
import { chartOf } from "./chart";
import { Pivot } from "./Pivot";
import { ReportTable } from "./ReportTable";
import classes from "./report.module.css";
import { firstMeasureOf, type Row, type Shape, shapeOf } from "./shape";

// Charts are loaded on demand, because most pages have none.
const ChartCanvas = lazy(() => import("./ChartCanvas"));
const CountryMap = lazy(() => import("./CountryMap"));

interface Props {
  query: ReportParams;
  chartType: ChartType;
  result: ReportResult;
  name: string;
  height?: number; // chart height in pixels
}

// ReportView shows a report's result. It falls back to a table if the chart type does not fit.
export function ReportView({ query, chartType, result, name, height = 260 }: Props) {
  const schema = useSchema().data;
  const shape = useMemo(() => schema && shapeOf(schema, query, result), [schema, query, result]);
  if (!shape) return null;
  return (
    <>
      {shape.rows.length === 0 && shape.groups.length > 0 ? (
        <Text size="sm" c="dimmed">
          {i18n.t("No data yet.")}
        </Text>
      ) : (
        <ReportBody
          shape={shape}
          entity={query.entity}
          chartType={effectiveChartType(chartType, shape)}
          name={name}
          height={height}
        />
      )}
      <ExclusionNotes result={result} />
    </>
  );
}

// effectiveChart returns the requested chart type if it fits the number of groups, and "table" otherwise.
export function effectiveChartType(chartType: ChartType, shape: Pick<Shape, "groups">): ChartType {
  const groups = shape.groups.length;
  if (chartType === "number") return groups === 0 ? chartType : "table";
  if (chartType === "pivot") return groups === 2 ? chartType : "table";
  const maxGroups = chartType === "funnel" || chartType === "map" ? 1 : 2;
  return groups === 0 || groups > maxGroups ? "table" : chartType;
}

function ReportBody(props: { shape: Shape; entity: string; chartType: ChartType; name: string; height: number }) {
  const { shape, entity, chartType, name, height } = props;
  const navigate = useNavigate();
  const chart = useMemo(() => (shape.groups.length > 0 ? chartOf(shape) : undefined), [shape]);
  const openRecords = (row: Row) => navigate({ to: `/${entity}`, search: { filter: row.filter } as never });
  if (chartType === "number") return <BigNumber entity={entity} shape={shape} />;
  if (chartType === "pivot") return <Pivot entity={entity} shape={shape} label={name} />;
  const table = <ReportTable entity={entity} shape={shape} label={name} />;
  const mixesCurrencies = new Set(firstMeasureOf(shape).rows.flatMap((row) => row.currency || [])).size > 1;
  const showsOneSeries = chartType === "funnel" || chartType === "map";
  if (chartType === "table" || !chart || (showsOneSeries && mixesCurrencies)) return table;
  return (
    <>
      <Suspense fallback={<Skeleton height={height} />}>
        {chartType === "map" ? (
          <CountryMap shape={firstMeasureOf(shape)} onOpen={openRecords} />
        ) : (
          <ChartCanvas kind={chartType} chart={chart} height={height} onOpen={openRecords} />
        )}
      </Suspense>
      <details className={classes.numbers}>
        <summary>{i18n.t("Data for “{name}”", { name })}</summary>
        {table}
      </details>
    </>
  );
}

function ExclusionNotes({ result }: { result: ReportResult }) {
  const recordsWithoutRate = result.missing_rates?.reduce((sum, u) => sum + u.records, 0);
  const notes: [string, number | undefined][] = [
    [i18n.t("Rows not shown but included in the total"), result.omitted],
    [i18n.t("Records excluded because of mixed currencies"), result.mixed],
    [i18n.t("Records excluded because of a missing exchange rate"), recordsWithoutRate],
  ];
  const texts = notes.flatMap(([text, n]) => (n ? [`${text}: ${n.toLocaleString(i18n.locale)}.`] : []));
  if (texts.length === 0) return null;
  return (
    <Text size="xs" c="dimmed">
      {texts.join(" ")}
    </Text>
  );
}
