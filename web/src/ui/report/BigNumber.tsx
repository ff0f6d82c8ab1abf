import { i18n } from "@lingui/core";
import { Text } from "@mantine/core";
import { round } from "./chart";
import { Records } from "./ReportTable";
import classes from "./report.module.css";
import { numberOf, type Shape } from "./shape";

// BigNumber shows one number, of each currency, with the others small below it.
export function BigNumber({ entity, shape }: { entity: string; shape: Shape }) {
  const rows = shape.rows.filter((r) => !shape.currency || r.currency);
  const first = rows.length > 0 ? rows.map((r) => round(r.values[0])).join(" · ") : "0";
  const others = shape.measures.slice(1).map((m, i) => `${m.label}: ${round(shape.totals[i + 1])}`);
  return (
    <div>
      <div className={classes.big}>
        <Records entity={entity} filter={shape.filter}>
          {first}
        </Records>
      </div>
      {others.length > 0 && (
        <Text size="xs" c="dimmed">
          {others.join(" · ")}
        </Text>
      )}
      {shape.before && <Text size="xs">{against(shape.totals[0], shape.before[0])}</Text>}
    </div>
  );
}

// against compares a number with that of the period before.
function against(now: unknown, before: unknown): string {
  const [n, b] = [numberOf(now), numberOf(before)];
  if (before === null || b === 0)
    return i18n.t("The period before: {before}", { before: before === null ? "–" : round(before) });
  const part = ((n - b) / Math.abs(b)).toLocaleString(i18n.locale, {
    style: "percent",
    maximumFractionDigits: 0,
    signDisplay: "exceptZero",
  });
  return i18n.t("{part} against the period before: {before}", { part, before: round(before) });
}
