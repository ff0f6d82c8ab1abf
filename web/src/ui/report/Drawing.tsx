import { useComputedColorScheme } from "@mantine/core";
import { BarChart, LineChart } from "echarts/charts";
import { GridComponent, LegendComponent, TooltipComponent } from "echarts/components";
import { type ECharts, init, use } from "echarts/core";
import { CanvasRenderer } from "echarts/renderers";
import { useEffect, useRef } from "react";
import { type Chart, type ChartKind, short } from "./chart";
import type { Row } from "./shape";

use([BarChart, LineChart, GridComponent, LegendComponent, TooltipComponent, CanvasRenderer]);

// Each has a contrast of 3 at least with what is behind it, and with its neighbours in lightness.
const colours = {
  light: ["#0b7285", "#d9480f", "#5f3dc4", "#2b8a3e", "#a61e4d", "#7a5c00", "#364fc7", "#495057"],
  dark: ["#3bc9db", "#ffa94d", "#b197fc", "#69db7c", "#faa2c1", "#ffe066", "#91a7ff", "#ced4da"],
};

interface Props {
  kind: ChartKind;
  chart: Chart;
  height: number;
  onOpen: (row: Row) => void;
}

// Drawing draws a chart. A click opens the records behind a value; who sees no drawing has the table.
export default function Drawing({ kind, chart, height, onOpen }: Props) {
  const box = useRef<HTMLDivElement>(null);
  const drawn = useRef<ECharts>(undefined);
  const open = useRef<(series: number, at: number) => void>(undefined);
  const scheme = useComputedColorScheme("light");
  open.current = (series, at) => {
    const row = chart.series[series]?.rows[at];
    if (row) onOpen(row);
  };
  useEffect(() => {
    if (!box.current) return;
    const made = init(box.current);
    drawn.current = made;
    made.on("click", (e) => open.current?.(e.seriesName === "funnel" ? 0 : (e.seriesIndex ?? 0), e.dataIndex));
    // An observer tells of the size that there is, too, and drawing again is costly.
    const watch = new ResizeObserver(() => {
      const { clientWidth, clientHeight } = made.getDom();
      if (clientWidth !== made.getWidth() || clientHeight !== made.getHeight()) made.resize();
    });
    watch.observe(box.current);
    return () => {
      watch.disconnect();
      made.dispose();
    };
  }, []);
  const look = JSON.stringify([kind, scheme, chart.labels, chart.series.map((s) => [s.name, s.values])]);
  // biome-ignore lint/correctness/useExhaustiveDependencies: look tells whether there is something new to draw
  useEffect(() => drawn.current?.setOption(optionsOf(kind, chart, scheme), true), [look]);
  return <div ref={box} style={{ height }} aria-hidden="true" />;
}

function optionsOf(kind: ChartKind, chart: Chart, scheme: "light" | "dark") {
  const ink = scheme === "dark" ? "#c9c9c9" : "#495057";
  const text = { color: ink, fontSize: 12, fontFamily: getComputedStyle(document.body).fontFamily };
  const common = {
    animation: false,
    color: colours[scheme],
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
  const labels = {
    type: "category",
    data: chart.labels,
    inverse: !chart.across,
    axisTick: { show: false },
    axisLabel: { ...text, ...(chart.across ? {} : { width: 120, overflow: "truncate" }) },
  };
  const values = {
    type: "value",
    splitNumber: 4,
    axisLabel: { ...text, formatter: short },
    splitLine: { lineStyle: { color: scheme === "dark" ? "#424242" : "#dee2e6" } },
  };
  if (kind === "funnel")
    return { ...common, ...funnel(chart, labels, text, scheme === "dark" ? "#1a1a1a" : "#ffffff") };
  return {
    ...common,
    tooltip: { ...common.tooltip, trigger: "axis", axisPointer: { type: kind === "line" ? "line" : "shadow" } },
    grid: { left: 4, right: 16, top: 10, bottom: chart.series.length > 1 ? 30 : 4, containLabel: true },
    xAxis: chart.across ? labels : values,
    yAxis: chart.across ? values : labels,
    series: chart.series.map((s) => ({
      type: kind === "line" ? "line" : "bar",
      name: s.name,
      data: s.values,
      barMaxWidth: 28,
      symbolSize: 7,
      lineStyle: { width: 2.5 },
      itemStyle: kind === "line" ? {} : { borderRadius: chart.across ? [3, 3, 0, 0] : [0, 3, 3, 0] },
    })),
  };
}

// funnel has a bar for each step, each in the middle: steps need not grow smaller.
function funnel(chart: Chart, labels: object, text: object, within: string) {
  const values = chart.series[0]?.values.map((v) => v ?? 0) ?? [];
  const most = Math.max(...values, 0);
  const bar = { type: "bar", name: "funnel", tooltip: { show: false }, stack: "funnel", barWidth: "82%" };
  return {
    legend: { show: false },
    grid: { left: 4, right: 4, top: 4, bottom: 4, containLabel: true },
    xAxis: { type: "value", show: false, max: most },
    yAxis: { ...labels, axisLine: { show: false } },
    series: [
      { ...bar, data: values.map((value) => ({ value, label: labelOf(value, most) })), itemStyle: { borderRadius: 3 } },
      { ...bar, silent: true, data: values.map((v) => (most - v) / 2), itemStyle: { opacity: 0 } },
    ].toReversed(),
  };

  // a number stands in its bar if there is room, else behind it
  function labelOf(value: number, of: number) {
    const inside = value > of / 5;
    return {
      ...text,
      show: true,
      formatter: short(value),
      position: inside ? "inside" : "right",
      ...(inside ? { color: within } : {}),
    };
  }
}
