import { i18n } from "@lingui/core";
import { Alert, Button, Group, NativeSelect, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { useSchema } from "../../api/hooks";
import type { Api } from "../../api/types";
import { modelLabel } from "../../ui/filter/segments";
import { Panel, RowsSkeleton } from "../../ui/Panel";
import { RecordLink } from "../../ui/RecordLink";
import { Analysis, Columns, Figures, Settings } from "./Analysis";
import { Backtest } from "./Backtest";
import { DataTable } from "./DataTable";
import { formatNumber, formatPercent } from "./format";
import { modelTerm, useModels } from "./models";
import { ScoreReasons, usePaths } from "./ScoreReasons";
import { useAnalysis, useSetting } from "./useAnalysis";

// ScoringTab ranks open records by a saved model, or by one that is fitted on demand.
export default function ScoringTab() {
  const models = useModels();
  const entities = useSchema().data?.entities.filter((e) => e.name === "lead" || e.name === "opportunity") ?? [];
  const sources = [
    ...(models.data?.items ?? [])
      .filter((m) => m.kind === "score" && m.fit)
      .map((m) => ({ value: `model.${m.name}`, label: modelLabel(m.name), params: { model: m.name, as_of: "" } })),
    ...entities.map((e) => ({
      value: e.name,
      label: i18n.t("{entities}: learn from the records that I can see", { entities: e.plural }),
      params: { entity: e.name },
    })),
  ];
  const [chosen, choose] = useSetting("source");
  const source = sources.find((s) => s.value === chosen) ?? sources[0];
  if (models.isPending || !source) return <RowsSkeleton />;
  return (
    <Stack gap="sm">
      <Settings>
        <NativeSelect
          size="xs"
          label={i18n.t("Model")}
          data={sources.map(({ value, label }) => ({ value, label }))}
          value={source.value}
          onChange={(e) => choose(e.currentTarget.value)}
        />
      </Settings>
      <Ranking key={source.value} params={source.params} />
    </Stack>
  );
}

function Ranking({ params }: { params: Record<string, string> }) {
  const [limit, setLimit] = useState(10);
  const query = useAnalysis("/analytics/scores", { ...params, limit });
  const paths = usePaths(query.data?.data.entity ?? "");
  return (
    <Analysis query={query}>
      {({ entity, total, items, evaluation }) => (
        <>
          <Panel title={i18n.t("Open records by score")} note={formatNumber(total)}>
            <DataTable
              label={i18n.t("Open records by score")}
              rows={items}
              columns={[
                {
                  label: i18n.t("Name"),
                  cell: (r) => (
                    <RecordLink entity={entity} id={r.id}>
                      {r.title}
                    </RecordLink>
                  ),
                },
                { label: i18n.t("Score"), cell: (r) => <b>{formatPercent(r.score)}</b> },
                {
                  label: i18n.t("Reasons (percentage points)"),
                  text: true,
                  cell: (r) => (
                    <Group gap="0 1.5rem">
                      <ScoreReasons paths={paths} reasons={r.reasons} />
                    </Group>
                  ),
                },
              ]}
            />
            {limit < Math.min(total, 1000) && (
              <Button variant="subtle" size="compact-sm" onClick={() => setLimit(limit * 10)}>
                {i18n.t("Show more")}
              </Button>
            )}
          </Panel>
          <Evaluation entity={entity} evaluation={evaluation} />
        </>
      )}
    </Analysis>
  );
}

function Evaluation({ entity, evaluation: e }: { entity: string; evaluation: Api["ScoreEvaluation"] }) {
  const paths = usePaths(entity);
  const totalImportance = e.fields.reduce((sum, f) => sum + f.importance, 0);
  const statuses = {
    used: "",
    possible_leak: i18n.t("May reveal the outcome"),
    leak: i18n.t("Excluded: reveals the outcome"),
    no_variation: i18n.t("Excluded: empty, constant, or too varied"),
  };
  return (
    <Columns>
      <Stack gap="sm">
        {e.note && <Alert color="yellow">{e.note}</Alert>}
        {e.backtest && (
          <Backtest
            test={e.backtest}
            metric={modelTerm(e.backtest.metric)}
            baseline={modelTerm(e.backtest.baseline_name)}
          />
        )}
        <Panel title={i18n.t("Fields")}>
          <DataTable
            label={i18n.t("Fields")}
            rows={e.fields}
            columns={[
              { label: i18n.t("Field"), cell: (f) => paths.find((p) => p.name === f.path)?.label ?? f.path },
              { label: i18n.t("Importance"), cell: (f) => formatPercent(f.importance / totalImportance || undefined) },
              { label: i18n.t("Note"), text: true, cell: (f) => statuses[f.status] },
            ]}
          />
        </Panel>
      </Stack>
      <Panel title={i18n.t("Cross-validation")}>
        <Text size="sm" c="dimmed">
          {i18n.t(
            "An AUC of 0.5 is chance, and 1 is perfect. In each group, the actual rate should be close to the score.",
          )}
        </Text>
        <Figures
          items={[
            ["AUC", formatNumber(e.auc, 2)],
            [i18n.t("Records"), formatNumber(e.records)],
            [i18n.t("Average rate"), formatPercent(e.rate)],
          ]}
        />
        <DataTable
          label={i18n.t("Cross-validation")}
          rows={e.calibration}
          columns={[
            { label: i18n.t("Records"), cell: (b) => formatNumber(b.records) },
            { label: i18n.t("Score"), cell: (b) => formatPercent(b.predicted) },
            { label: i18n.t("Actual rate"), cell: (b) => formatPercent(b.actual) },
          ]}
        />
      </Panel>
    </Columns>
  );
}
