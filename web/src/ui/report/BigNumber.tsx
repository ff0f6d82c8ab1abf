import { i18n } from "@lingui/core";
import { Text } from "@mantine/core";
import type { Money } from "../../api/types";
import { allOf } from "../filter/text";
import { colon } from "../labels";
import { formatMoney } from "../Value";
import { comparisonText, formatRounded } from "./chart";
import { DrillDownLink } from "./ReportTable";
import classes from "./report.module.css";
import { firstMeasureOf, formatPercent, type Shape } from "./shape";

// BigNumber shows the first measure in large text, once per currency, with the other measures in small
// text below it.
export function BigNumber({ entity, shape }: { entity: string; shape: Shape }) {
  const headline = perCurrency(firstMeasureOf(shape), 0);
  // Amounts in several currencies have no total.
  const totalOf = (i: number) =>
    shape.totals[i] === null && shape.currency
      ? perCurrency(shape, i).join(", ") || "–"
      : formatMeasure(shape, i, shape.totals[i]);
  const comparison =
    shape.previousTotals &&
    headline.length <= 1 &&
    (shape.measures[0]?.percent
      ? i18n.t("Previous period: {before}", { before: formatPercent(shape.previousTotals[0]) })
      : comparisonText(shape.totals[0], shape.previousTotals[0], shape.measures[0]?.adds));
  const otherMeasures = shape.measures.slice(1).map((m, i) => `${m.label}${colon()}${totalOf(i + 1)}`);
  // If there are records but none has an amount, a 0 would look like their number.
  const isZero = shape.measures[0]?.adds && !shape.measures.some((m, i) => m.counts && Number(shape.totals[i]) > 0);
  return (
    <div>
      <div className={classes.big} data-lines={headline.length > 1 || undefined}>
        <DrillDownLink entity={entity} filter={allOf(shape.filter, shape.measures[0]?.condition ?? "")}>
          {headline.join("\n") || (isZero ? "0" : "–")}
        </DrillDownLink>
      </div>
      {otherMeasures.length > 0 && (
        <Text size="xs" c="dimmed">
          {otherMeasures.join(" · ")}
        </Text>
      )}
      {comparison && <Text size="xs">{comparison}</Text>}
    </div>
  );
}

// Amounts of these entities are compared with a ledger, so they keep their cents.
const accountingEntities = /^(invoice|credit_note|payment)(_line)?$/;

function formatMeasure(shape: Shape, measure: number, value: unknown): string {
  if (shape.measures[measure]?.percent) return formatPercent(value);
  const isExact = accountingEntities.test(shape.query.entity) && value && typeof value === "object";
  return isExact ? formatMoney(value as Money) : formatRounded(value);
}

// perCurrency formats a measure of a report without groups, once for each currency.
const perCurrency = (shape: Shape, measure: number): string[] =>
  shape.rows.filter((r) => !shape.currency || r.currency).map((r) => formatMeasure(shape, measure, r.values[measure]));
