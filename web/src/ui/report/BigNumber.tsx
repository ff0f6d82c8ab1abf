import { i18n } from "@lingui/core";
import { Text } from "@mantine/core";
import { formatRounded } from "./chart";
import { DrillDownLink } from "./ReportTable";
import classes from "./report.module.css";
import { firstMeasureOf, numberOf, type Shape } from "./shape";

// BigNumber shows the first measure in large text, once per currency, with the other measures in small
// text below it.
export function BigNumber({ entity, shape }: { entity: string; shape: Shape }) {
  const headline = perCurrency(firstMeasureOf(shape), 0);
  // Amounts in several currencies have no total.
  const totalOf = (i: number) =>
    shape.totals[i] === null && shape.currency
      ? perCurrency(shape, i).join(", ") || "–"
      : formatRounded(shape.totals[i]);
  const otherMeasures = shape.measures.slice(1).map((m, i) => `${m.label}: ${totalOf(i + 1)}`);
  return (
    <div>
      <div className={classes.big} data-lines={headline.length > 1 || undefined}>
        <DrillDownLink entity={entity} filter={shape.filter}>
          {headline.join("\n") || "0"}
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

// perCurrency formats a measure of a report without groups, once for each currency.
const perCurrency = (shape: Shape, measure: number): string[] =>
  shape.rows.filter((r) => !shape.currency || r.currency).map((r) => formatRounded(r.values[measure]));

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
