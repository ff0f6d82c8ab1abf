import { i18n } from "@lingui/core";
import { Text } from "@mantine/core";
import type { ReactNode } from "react";
import { formatDate } from "../../ui/format";
import { Panel } from "../../ui/Panel";
import { Figures } from "./Analysis";
import { formatNumber } from "./format";

interface Props {
  test: { model: number; baseline: number; higher_is_better: boolean; from: string; to: string };
  metric: string; // what the two numbers measure
  baseline: string; // the naive method
  format?: (value: number) => string;
  children?: ReactNode; // details, such as a chart
}

// Backtest shows how a model did on later data, beside a naive baseline.
export function Backtest({ test, metric, baseline, format = (n) => formatNumber(n, 3), children }: Props) {
  const better = test.higher_is_better ? test.model > test.baseline : test.model < test.baseline;
  return (
    <Panel
      title={i18n.t("Back-test")}
      actions={
        <Text size="sm" fw={500} c={better ? undefined : "var(--app-warning)"}>
          {better ? i18n.t("Better than the baseline") : i18n.t("No better than the baseline")}
        </Text>
      }
    >
      <Text size="sm" c="dimmed">
        {i18n.t("Fitted to earlier data, and tested on {from} to {to}.", {
          from: formatDate(test.from),
          to: formatDate(test.to),
        })}{" "}
        {test.higher_is_better
          ? i18n.t("{metric}. Higher is better.", { metric })
          : i18n.t("{metric}. Lower is better.", { metric })}
      </Text>
      <Figures
        items={[
          [i18n.t("This model"), format(test.model)],
          [i18n.t("Baseline: {name}", { name: baseline }), format(test.baseline)],
        ]}
      />
      {children}
    </Panel>
  );
}
