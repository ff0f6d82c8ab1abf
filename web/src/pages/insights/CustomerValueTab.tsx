import { i18n } from "@lingui/core";
import { Alert, Text } from "@mantine/core";
import { Panel } from "../../ui/Panel";
import { Analysis, Figures, Settings } from "./Analysis";
import { Backtest } from "./Backtest";
import { CustomerList, Outcomes, SaveAsModel, useCustomerLimit } from "./Customers";
import { formatAmount, formatNumber } from "./format";
import { modelTerm, useModels } from "./models";
import { Choice, FilterSetting, ModelChoice, SourceChoice } from "./settings";
import { useAnalysis, useSetting, useSource } from "./useAnalysis";

export default function CustomerValueTab() {
  const [source, setSource] = useSetting("source");
  // A branch often has too few customers for a fit of its own.
  const saved = useModels().data?.items.find((m) => m.fit && m.kind === "customer-value");
  const [model, setModel] = useSetting("model", saved?.name);
  const [horizon, setHorizon] = useSetting("horizon", "365");
  const [show, setShow] = useSetting("show", "risk");
  const [filter, setFilter] = useSetting("filter");
  const [limit, onMore] = useCustomerLimit();
  const settings = { filter, source: model ? "" : source, horizon: model ? "" : horizon };
  const query = useAnalysis("/analytics/customer-value", {
    ...settings,
    model,
    limit,
    segment: show === "risk" ? "At risk" : "",
    backtest: true,
  });
  const { entity } = useSource(settings.source, query.data?.data);
  const periodOf = (days: number) => i18n.t("Next {days} days", { days });
  return (
    <>
      <Settings>
        <ModelChoice kinds={["customer-value"]} value={model} onChange={setModel} />
        {!model && (
          <Choice
            label={i18n.t("Period")}
            options={Object.fromEntries([90, 180, 365, 730].map((days) => [days, periodOf(days)]))}
            value={horizon}
            onChange={setHorizon}
          />
        )}
        <Choice
          label={i18n.t("Customers")}
          options={{ risk: i18n.t("At risk"), top: i18n.t("Top customers") }}
          value={show}
          onChange={setShow}
        />
        {!model && <SourceChoice value={source} onChange={setSource} />}
        {!model && <SaveAsModel kind="customer-value" settings={settings} />}
        <FilterSetting entity={entity} value={filter} onChange={setFilter} />
      </Settings>
      <Analysis query={query}>
        {(result) => (
          <>
            {result.note && <Alert color="yellow">{result.note}</Alert>}
            <Panel title={periodOf(result.horizon)}>
              <Figures
                items={[
                  [i18n.t("Customers"), formatNumber(result.customers)],
                  [i18n.t("Predicted purchases"), formatNumber(result.purchases)],
                  [i18n.t("Predicted value"), formatAmount(result.value, result.currency)],
                  [i18n.t("At risk"), formatNumber(result.at_risk.customers)],
                ]}
              />
              <Text size="sm" c="dimmed">
                {i18n.t(
                  "Churn risk is the probability of no purchase in this period. Customers at risk are in the top 40% by revenue and have a risk of at least 50%.",
                )}
              </Text>
            </Panel>
            <CustomerList result={result} segment={show === "risk" ? result.at_risk : undefined} onMore={onMore} />
            {result.backtest && (
              <Backtest
                test={result.backtest}
                metric={i18n.t("Average error in purchases per customer")}
                baseline={modelTerm("past_rate")}
              >
                <Outcomes
                  rows={result.outcomes}
                  labels={[
                    i18n.t("Earlier repeat purchases"),
                    i18n.t("Predicted purchases"),
                    i18n.t("Actual purchases"),
                  ]}
                />
              </Backtest>
            )}
          </>
        )}
      </Analysis>
    </>
  );
}
