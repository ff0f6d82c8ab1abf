import { useComputedColorScheme } from "@mantine/core";
import { BarChart, LineChart } from "echarts/charts";
import { GridComponent, LegendComponent, TooltipComponent } from "echarts/components";
import { type ECharts, init, use } from "echarts/core";
import { CanvasRenderer } from "echarts/renderers";
import { useEffect, useRef } from "react";
import { type Chart, type ChartKind, formatCompact, formatRounded } from "./chart";
import { formatPercent } from "./shape";

use([BarChart, LineChart, GridComponent, LegendComponent, TooltipComponent, CanvasRenderer]);

// Each color has a contrast ratio of at least 3:1 with the background, and differs from its neighbors in
// lightness.
const colors = {
  light: ["#0b7285", "#d9480f", "#5f3dc4", "#2b8a3e", "#a61e4d", "#7a5c00", "#364fc7", "#495057"],
  dark: ["#3bc9db", "#ffa94d", "#b197fc", "#69db7c", "#faa2c1", "#ffe066", "#91a7ff", "#ced4da"],
};

interface Props {
  kind: ChartKind;
  chart: Chart<{ filter: string }>;
  height: number;
  onOpen: (row: { filter: string }) => void;
}

// ChartCanvas draws a chart. Clicking a value opens its records. The data table is the accessible
// alternative.
export default function ChartCanvas({ kind, chart, height, onOpen }: Props) {
  const container = useRef<HTMLDivElement>(null);
  const chartRef = useRef<ECharts>(undefined);
  const openRow = useRef<(series: number, index: number) => void>(undefined);
  const scheme = useComputedColorScheme("light");
  openRow.current = (series, index) => {
    const row = chart.series[series]?.rows[index];
    if (row) onOpen(row);
  };
  useEffect(() => {
    if (!container.current) return;
    const instance = init(container.current);
    chartRef.current = instance;
    instance.on("click", (e) => openRow.current?.(e.seriesName === "funnel" ? 0 : (e.seriesIndex ?? 0), e.dataIndex));
    // The observer also fires for the initial size, and redrawing is expensive.
    const observer = new ResizeObserver(() => {
      const { clientWidth, clientHeight } = instance.getDom();
      if (clientWidth !== instance.getWidth() || clientHeight !== instance.getHeight()) instance.resize();
    });
    observer.observe(container.current);
    return () => {
      observer.disconnect();
      instance.dispose();
    };
  }, []);
  const renderKey = JSON.stringify([
    kind,
    scheme,
    chart.currency,
    chart.labels,
    chart.bands,
    chart.series.map((s) => [s.name, s.values]),
  ]);
  // biome-ignore lint/correctness/useExhaustiveDependencies: the key changes whenever the chart needs redrawing
  useEffect(() => chartRef.current?.setOption(chartOptions(kind, chart, scheme), true), [renderKey]);
  return <div ref={container} style={{ height }} aria-hidden="true" />;
}

function chartOptions(kind: ChartKind, chart: Chart<unknown>, scheme: "light" | "dark") {
  const textColor = scheme === "dark" ? "#c9c9c9" : "#495057";
  const text = { color: textColor, fontSize: 12, fontFamily: getComputedStyle(document.body).fontFamily };
  const common = {
    animation: false,
    color: colors[scheme],
    textStyle: text,
    tooltip: {
      renderMode: "richText",
      confine: true,
      backgroundColor: scheme === "dark" ? "#2e2e2e" : "#ffffff",
      borderColor: "#868e96",
      textStyle: text,
    },
    legend: { show: chart.series.length > 1, type: "plain", bottom: 0, textStyle: text },
  };
  const categoryAxis = {
    type: "category",
    data: chart.labels,
    inverse: !chart.timeSeries,
    axisTick: { show: false },
    axisLabel: { ...text, ...(chart.timeSeries ? {} : { width: 140, lineHeight: 14, overflow: "truncate" }) },
  };
  const values = {
    type: "value",
    splitNumber: 4,
    axisLabel: {
      ...text,
      formatter: (n: number) => (chart.percent ? formatPercent(n) : formatCompact(n, chart.currency)),
    },
    splitLine: { lineStyle: { color: scheme === "dark" ? "#36383d" : "#e3e6ea" } },
  };
  if (kind === "funnel")
    return { ...common, ...funnelOptions(chart, categoryAxis, text, scheme === "dark" ? "#1a1a1a" : "#ffffff") };
  return {
    ...common,
    tooltip: {
      ...common.tooltip,
      trigger: "axis",
      valueFormatter: chart.percent ? formatPercent : formatRounded,
      axisPointer: { type: kind === "line" ? "line" : "shadow" },
    },
    grid: { left: 4, right: 16, top: 10, bottom: chart.series.length > 1 ? 30 : 4, containLabel: true },
    xAxis: chart.timeSeries ? categoryAxis : values,
    yAxis: chart.timeSeries ? values : categoryAxis,
    series: [
      ...chart.series.map((s) => ({
        type: kind === "line" ? "line" : "bar",
        name: s.name,
        data: s.values,
        barMaxWidth: 28,
        symbolSize: s.values.length > 60 ? 4 : 7,
        lineStyle: { width: 2.5, type: s.dashed ? "dashed" : "solid" },
        itemStyle: kind === "line" ? {} : { borderRadius: chart.timeSeries ? [3, 3, 0, 0] : [0, 3, 3, 0] },
      })),
      ...bandSeries(chart, colors[scheme][chart.series.length - 1]),
    ],
  };
}

// bandSeries draws each band as an area that is stacked on an invisible line.
function bandSeries({ bands = [] }: Chart<unknown>, color?: string) {
  const hidden = { type: "line", silent: true, symbol: "none", lineStyle: { opacity: 0 }, tooltip: { show: false } };
  return bands.flatMap((band, i) => {
    const line = { ...hidden, stack: `band ${i}`, stackStrategy: "all" };
    return [
      { ...line, data: band.map((range) => range?.[0] ?? null) },
      { ...line, data: band.map((range) => range && range[1] - range[0]), areaStyle: { color, opacity: 0.14 } },
    ];
  });
}

// funnelOptions returns the chart options for a funnel. It draws one centered bar per stage instead of a
// tapering shape, because a stage's value may exceed the previous one's.
function funnelOptions(chart: Chart<unknown>, categoryAxis: object, text: object, insideColor: string) {
  const values = chart.series[0]?.values.map((v) => v ?? 0) ?? [];
  const max = Math.max(...values, 0);
  const bar = { type: "bar", name: "funnel", tooltip: { show: false }, stack: "funnel", barWidth: "82%" };
  return {
    legend: { show: false },
    grid: { left: 4, right: 4, top: 4, bottom: 4, containLabel: true },
    xAxis: { type: "value", show: false, max: max },
    yAxis: { ...categoryAxis, axisLine: { show: false } },
    series: [
      { ...bar, data: values.map((value) => ({ value, label: barLabel(value, max) })), itemStyle: { borderRadius: 3 } },
      { ...bar, silent: true, data: values.map((v) => (max - v) / 2), itemStyle: { opacity: 0 } },
    ].toReversed(),
  };

  // barLabel puts the value inside its bar if it fits, and after the bar otherwise.
  function barLabel(value: number, maxValue: number) {
    const inside = value > maxValue / 5;
    return {
      ...text,
      show: true,
      formatter: formatCompact(value, chart.currency),
      position: inside ? "inside" : "right",
      ...(inside ? { color: insideColor } : {}),
    };
  }
}
