import { i18n } from "@lingui/core";
import { Stack, Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { api } from "../../api/client";
import { LeftOut } from "../../ui/FieldValue";
import { describeSegment, modelLabel, segmentLabel } from "../../ui/filter/segments";
import { formatDate } from "../../ui/format";
import { Panel } from "../../ui/Panel";
import { DrillDownLink } from "../../ui/report/ReportTable";
import { Figures } from "./Analysis";
import { formatAmount, formatPercent } from "./format";
import { backtestWarning } from "./models";
import { usePaths } from "./ScoreReasons";
import { sourceOf } from "./source";

// CustomerPanel shows an account's segments, predicted value and churn risk. It is empty if no model applies.
export default function CustomerPanel({ id }: { id: string }) {
  const paths = usePaths("account");
  const { data } = useQuery({
    queryKey: ["purchases", id, "scores"], // see useOverview
    queryFn: ({ signal }) => api.get("/analytics/customers/{id}/scores", { path: { id }, signal }),
    staleTime: 0,
    refetchInterval: 60_000, // for changes that the overview does not show
    meta: { dependsOn: [id] },
  });
  if (!data?.items.length) return null;
  return (
    <Panel title={i18n.t("Customer insights")}>
      <Stack gap="xs">
        <LeftOut currencies={[...new Set(data.items.flatMap((i) => i.missing_rates ?? []).map((m) => m.currency))]} />
        {data.items.map(({ model, source, segment, customer, currency, horizon, as_of, backtest, error }) => (
          <div key={model}>
            <Text size="xs" c="dimmed">
              {[
                modelLabel(model),
                sourceOf({ source }).plural,
                as_of && formatDate(as_of),
                horizon && i18n.t("Next {days} days", { days: horizon }),
              ]
                .filter(Boolean)
                .join(" · ")}
            </Text>
            {customer?.prediction && (
              <Figures
                items={[
                  [i18n.t("Predicted value"), formatAmount(customer.prediction.value, currency)],
                  [i18n.t("Churn risk"), formatPercent(customer.prediction.risk)],
                ]}
              />
            )}
            {segment?.filter && (
              <>
                <Text size="sm" fw={600}>
                  <DrillDownLink entity="account" filter={segment.filter}>
                    {segmentLabel(segment.name, [segment], paths)}
                  </DrillDownLink>
                </Text>
                <Text size="xs">{describeSegment(segment, paths)}</Text>
              </>
            )}
            <Text size="xs" c="var(--app-warning)">
              {error ?? (customer?.prediction && backtestWarning(backtest))}
            </Text>
          </div>
        ))}
      </Stack>
    </Panel>
  );
}
