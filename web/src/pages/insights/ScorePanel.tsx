import { i18n } from "@lingui/core";
import { Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { api } from "../../api/client";
import type { Item, RecordRef } from "../../api/types";
import { modelLabel } from "../../ui/filter/segments";
import { Panel } from "../../ui/Panel";
import { Figures } from "./Analysis";
import { formatPercent } from "./format";
import { backtestWarning } from "./models";
import { ScoreReasons, usePaths } from "./ScoreReasons";

// ScorePanel shows the scores of a record. It is empty if no model applies.
export default function ScorePanel({ entity, item }: { entity: string; item: Item }) {
  const paths = usePaths(entity);
  const { data } = useQuery({
    queryKey: ["scores", item.id, item.etag],
    queryFn: ({ signal }) => api.get("/analytics/record-scores", { query: { entity, id: item.id }, signal }),
    placeholderData: (previous, query) => (query?.queryKey[1] === item.id ? previous : undefined),
    staleTime: 0,
    refetchInterval: 60_000,
    meta: { dependsOn: [item.account, item.contact].map((link) => (link as RecordRef | undefined)?.id) },
  });
  return data?.items.map((s) => (
    <Panel key={s.model} title={data.items.length > 1 ? modelLabel(s.model) : i18n.t("Predictive score")}>
      <Figures
        items={[
          [i18n.t("Score"), formatPercent(s.score)],
          [i18n.t("Average rate"), formatPercent(s.rate)],
        ]}
      />
      <ScoreReasons paths={paths} reasons={s.reasons ?? []} />
      <Text size="xs" c="var(--app-warning)" mt={4}>
        {s.error ?? backtestWarning(s.backtest)}
      </Text>
    </Panel>
  ));
}
