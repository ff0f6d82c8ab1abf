import { i18n } from "@lingui/core";
import { Text } from "@mantine/core";
import { formatRounded } from "./chart";
import { DrillDownLink } from "./ReportTable";
import classes from "./report.module.css";
import { numberOf, type Shape } from "./shape";

// BigNumber shows the first measure in large text, once per currency, with the other measures in small
// text below it.
export function BigNumber({ entity, shape }: { entity: string; shape: Shape }) {
  const rows = shape.rows.filter((r) => !shape.currency || r.currency);
  const headline = rows.length > 0 ? rows.map((r) => formatRounded(r.values[0])).join(" · ") : "0";
  const otherMeasures = shape.measures.slice(1).map((m, i) => `${m.label}: ${formatRounded(shape.totals[i + 1])}`);
  return (
    <div>
      <div className={classes.big}>
        <DrillDownLink entity={entity} filter={shape.filter}>
          {headline}
        </DrillDownLink>
      </div>
      {otherMeasures.length > 0 && (
        <Text size="xs" c="dimmed">
          {otherMeasures.join(" · ")}
        </Text>
      )}
      {shape.previousTotals && <Text size="xs">{comparisonText(shape.totals[0], shape.previousTotals[0])}</Text>}
    </div>
  );
}

// comparisonText compares a value with that of the previous period.
function comparisonText(current: unknown, before: unknown): string {
  const [currentValue, previousValue] = [numberOf(current), numberOf(before)];
  if (before === null || previousValue === 0)
    return i18n.t("Previous period: {before}", { before: before === null ? "–" : formatRounded(before) });
  const percentChange = ((currentValue - previousValue) / Math.abs(previousValue)).toLocaleString(i18n.locale, {
    style: "percent",
    maximumFractionDigits: 0,
    signDisplay: "exceptZero",
  });
  return i18n.t("{part} vs. previous period ({before})", { part: percentChange, before: formatRounded(before) });
}
