import { i18n } from "@lingui/core";
import { useQuery } from "@tanstack/react-query";
import { api } from "../../api/client";
import { polled } from "../../api/queue";
import type { Api } from "../../api/types";

export const useModels = () =>
  useQuery({
    ...polled("models"),
    queryFn: ({ signal }) => api.get("/analytics/models", { signal }),
    refetchInterval: ({ state }) => (state.data?.items.some((m) => m.pending) ? 1_000 : 60_000),
  });

export const scheduleLabels = () => ({
  daily: i18n.t("Daily"),
  weekly: i18n.t("Weekly"),
  monthly: i18n.t("Monthly"),
  manual: i18n.t("On request"),
});

// modelTerm translates the name of a kind, a setting, a metric or a baseline.
export function modelTerm(name: string): string {
  const labels: Record<string, string> = {
    score: i18n.t("Scoring"),
    as_of: i18n.t("As of"),
    source: i18n.t("Based on"),
    filter: i18n.t("Filter"),
    currency: i18n.t("Currency"),
    brier_score: i18n.t("Brier score"),
    average_rate: i18n.t("Average rate"),
    rfm: i18n.t("Buying behavior"),
    clusters: i18n.t("Similar customers"),
    "customer-value": i18n.t("Customer value"),
    fields: i18n.t("Fields"),
    holdout: i18n.t("Back-test length (days)"),
    purchase_error: i18n.t("Error in purchases"),
    past_rate: i18n.t("Past rate"),
    forecast: i18n.t("Forecast"),
    measure: i18n.t("Metric"),
    period: i18n.t("Period"),
    horizon: i18n.t("Horizon"),
    wape: i18n.t("Relative error"),
    last_period: i18n.t("Previous period"),
    seasonal_naive: i18n.t("Previous season"),
    suggestions: i18n.t("Suggestions"),
    test_days: i18n.t("Back-test length (days)"),
    hit_rate: i18n.t("Hit rate"),
    most_popular: i18n.t("Most popular"),
  };
  return labels[name] ?? name.replaceAll("_", " ");
}

// backtestWarning returns why a model should not be relied on, if there is a reason.
export function backtestWarning(test?: Api["Backtest"]): string | undefined {
  if (!test) return i18n.t("Not back-tested");
  const better = test.higher_is_better ? test.model > test.baseline : test.model < test.baseline;
  return better ? undefined : i18n.t("No better than the baseline");
}
