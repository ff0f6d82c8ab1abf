import { i18n } from "@lingui/core";
import { NativeSelect, Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { api } from "../../api/client";
import type { Api } from "../../api/types";
import { EmptyState, Panel } from "../../ui/Panel";
import { DrillDownLink } from "../../ui/report/ReportTable";
import { Analysis, AnalysisError, Columns, Settings } from "./Analysis";
import { Backtest } from "./Backtest";
import { DataTable } from "./DataTable";
import { DrillChart } from "./DrillChart";
import { formatNumber, formatPercent } from "./format";
import { SourceChoice } from "./settings";
import { sourceOf } from "./source";
import { useAnalysis, useSetting, useSource } from "./useAnalysis";

const percentages = (...values: number[]) => values.map((v) => ({ value: String(v), label: formatPercent(v, 1) }));
const leftSide = (rule: Api["AssociationRule"]) => rule.if.map((product) => product.title).join(" + ");

// CrossSellTab shows which products are bought together, and how good the suggestions are.
export function CrossSellTab() {
  const [source, setSource] = useSetting("source");
  const [support, setSupport] = useSetting("support");
  const [confidence, setConfidence] = useSetting("confidence", "0.25");
  const [maxItems, setMaxItems] = useSetting("max_items", "2");
  const [sort, setSort] = useSetting("sort", "support");
  const rules = useAnalysis("/analytics/rules", { support, confidence, sort, max_items: maxItems, lift: "1", source });
  const documents = useSource(source, rules.data?.data);
  return (
    <>
      <Settings>
        <NativeSelect
          label={i18n.t("Minimum support")}
          data={[{ value: "", label: i18n.t("Automatic") }, ...percentages(0.001, 0.005, 0.01, 0.02, 0.05, 0.1)]}
          value={support}
          onChange={(e) => setSupport(e.currentTarget.value)}
        />
        <NativeSelect
          label={i18n.t("Minimum confidence")}
          data={percentages(0.1, 0.25, 0.5, 0.75, 0.9)}
          value={confidence}
          onChange={(e) => setConfidence(e.currentTarget.value)}
        />
        <NativeSelect
          label={i18n.t("Maximum products per rule")}
          data={["2", "3", "4", "10"]}
          value={maxItems}
          onChange={(e) => setMaxItems(e.currentTarget.value)}
        />
        <NativeSelect
          label={i18n.t("Sort by")}
          data={[
            { value: "support", label: documents.plural },
            { value: "confidence", label: i18n.t("Confidence") },
            { value: "lift", label: i18n.t("Lift") },
          ]}
          value={sort}
          onChange={(e) => setSort(e.currentTarget.value)}
        />
        <SourceChoice value={source} onChange={setSource} />
      </Settings>
      <Analysis query={rules}>{(result) => <Rules result={result} />}</Analysis>
    </>
  );
}

function Rules({ result }: { result: Api["AssociationRules"] }) {
  const { items, total, orders } = result;
  const documents = sourceOf(result);
  if (total === 0)
    return (
      <EmptyState icon="trend" title={i18n.t("No results")} hint={i18n.t("Lower the minimum support or confidence.")} />
    );
  // A rule and its reverse are about the same orders.
  const titles = (rule: Api["AssociationRule"]) => [...rule.if, rule.then].map((product) => product.title).sort();
  const top = [...new Map(items.map((rule) => [titles(rule).join(" + ").replace(" + ", "\n+ "), rule]))].slice(0, 6);
  const counts = { shown: items.length, total: formatNumber(total), orders: formatNumber(orders) };
  const rows = top.map(([, rule]) => rule);
  const series = [{ name: documents.plural, values: rows.map((rule) => rule.orders), rows }];
  return (
    <>
      <Columns>
        <Panel title={i18n.t("Bought together")} note={documents.plural}>
          <DrillChart
            kind="bars"
            entity={documents.entity}
            chart={{ labels: top.map(([label]) => label), series, timeSeries: false }}
          />
        </Panel>
        <SuggestionQuality />
      </Columns>
      <Panel
        title={i18n.t("Association rules")}
        note={
          result.source === "invoices"
            ? i18n.t("{shown} of {total}, from {orders} invoices", counts)
            : i18n.t("{shown} of {total}, from {orders} orders", counts)
        }
      >
        <Text size="sm" c="dimmed">
          {i18n.t(
            "Support is the share of all orders. Confidence is how often the rule holds. Lift is how many times more often that is than by chance.",
          )}
        </Text>
        <DataTable
          label={i18n.t("Association rules")}
          rows={items}
          columns={[
            { label: documents.having, cell: leftSide },
            { label: i18n.t("Also include"), cell: (r) => r.then.title, text: true },
            {
              label: documents.plural,
              cell: (r) => (
                <DrillDownLink entity={documents.entity} filter={r.filter}>
                  {formatNumber(r.orders)}
                </DrillDownLink>
              ),
            },
            { label: i18n.t("Support"), cell: (r) => formatPercent(r.support, 1) },
            { label: i18n.t("Confidence"), cell: (r) => formatPercent(r.confidence) },
            { label: i18n.t("Lift"), cell: (r) => formatNumber(r.lift, 1) },
          ]}
        />
      </Panel>
    </>
  );
}

// SuggestionQuality tests on a quarter, because a month has too few orders at many branches.
function SuggestionQuality() {
  const { data, error } = useAnalysis("/analytics/suggestions/on-demand", {
    test_days: 90,
    source: useSetting("source")[0],
  });
  const saved = useQuery({
    queryKey: ["suggestions"],
    queryFn: () => api.get("/analytics/suggestions"),
    staleTime: 0,
  }).data;
  const { backtest, account_backtest: byAccount, note } = data?.data ?? {};
  const details = [
    byAccount &&
      i18n.t("Accounts that went on to buy a suggested product: {model}, against {baseline} for the baseline.", {
        model: formatPercent(byAccount.model),
        baseline: formatPercent(byAccount.baseline),
      }),
    note,
    saved &&
      !saved.model &&
      i18n.t("To see suggestions on accounts and orders, ask an administrator to add a suggestions model."),
  ].map(
    (text) =>
      text && (
        <Text key={text} size="sm" mt="xs">
          {text}
        </Text>
      ),
  );
  if (error) return <AnalysisError error={error} />;
  if (!backtest) return <Panel title={i18n.t("Back-test")}>{details}</Panel>;
  return (
    <Backtest
      test={backtest}
      metric={i18n.t("How often a product that was hidden from an order was among five suggestions")}
      baseline={i18n.t("most popular products")}
      format={formatPercent}
    >
      {details}
    </Backtest>
  );
}
