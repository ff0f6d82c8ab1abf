import { i18n } from "@lingui/core";
import { Text } from "@mantine/core";
import { useEntity } from "../../api/hooks";
import type { Api } from "../../api/types";
import { DateInput } from "../../ui/DateInput";
import { choiceLabel, settingName } from "../../ui/labels";
import { Panel } from "../../ui/Panel";
import { DrillDownLink } from "../../ui/report/ReportTable";
import { groupsOf } from "../../ui/stages";
import { Analysis, Figures, Settings } from "./Analysis";
import { DataTable } from "./DataTable";
import { DrillChart } from "./DrillChart";
import { formatNumber, formatPercent } from "./format";
import { Choice, FilterSetting } from "./settings";
import { useAnalysis, useSetting } from "./useAnalysis";

export default function FunnelTab() {
  const names = groupsOf(useEntity("opportunity")?.fields.find((f) => f.name === "stage"));
  const [pipeline, setPipeline] = useSetting("pipeline");
  const [from, setFrom] = useSetting("from");
  const [filter, setFilter] = useSetting("filter");
  const query = useAnalysis("/analytics/funnel", { pipeline, from, filter });
  return (
    <>
      <Settings>
        <Choice
          label={i18n.t("Pipeline")}
          options={Object.fromEntries(names.map((name) => [name, settingName(name)]))}
          value={pipeline || query.data?.data.pipeline || names[0] || ""}
          onChange={setPipeline}
        />
        <DateInput size="xs" label={i18n.t("Created since")} value={from} onChange={setFrom} />
        <FilterSetting entity="opportunity" value={filter} onChange={setFilter} />
      </Settings>
      <Analysis query={query}>{(funnel) => <Funnel funnel={funnel} />}</Analysis>
    </>
  );
}

const link = ({ count, filter }: Api["DealCount"]) =>
  count > 0 ? (
    <DrillDownLink entity="opportunity" filter={filter}>
      {formatNumber(count)}
    </DrillDownLink>
  ) : (
    "0"
  );

function Funnel({ funnel }: { funnel: Api["Funnel"] }) {
  const entity = useEntity("opportunity");
  const nameOf = (s: Api["FunnelStage"]) => choiceLabel(entity?.fields.find((f) => f.name === "stage") ?? {}, s.name);
  const steps = [...funnel.stages.map((s) => s.reached), funnel.won_with_history];
  const excluded = [{ label: i18n.t("Closed without stage history (not in the chart)"), ...funnel.no_history }];
  return (
    <>
      <Panel title={i18n.t("Funnel")} note={i18n.t("Progress up to today")}>
        <Figures
          items={[
            [entity?.plural ?? "", link(funnel.total)],
            [i18n.t("Won"), link(funnel.won)],
            [i18n.t("Lost"), link(funnel.lost)],
            [i18n.t("Win rate"), formatPercent(funnel.win_rate)],
            ...excluded.filter((e) => e.count > 0).map((e): [string, React.ReactNode] => [e.label, link(e)]),
          ]}
        />
        <DrillChart
          kind="funnel"
          entity="opportunity"
          height={30 * steps.length}
          chart={{
            labels: [...funnel.stages.map(nameOf), i18n.t("Won")],
            series: [{ name: "", values: steps.map((s) => s.count), rows: steps }],
            timeSeries: false,
          }}
        />
      </Panel>
      <Panel title={i18n.t("Stages")}>
        <Text size="sm" c="dimmed">
          {i18n.t("An opportunity reaches every stage up to its furthest one, where it counts as open or lost.")}
        </Text>
        <DataTable
          label={i18n.t("Stages")}
          rows={funnel.stages}
          columns={[
            { label: i18n.t("Stage"), cell: nameOf },
            { label: i18n.t("Reached this stage"), cell: (s) => link(s.reached) },
            { label: i18n.t("Conversion"), cell: (s) => formatPercent(s.conversion) },
            { label: i18n.t("Still open"), cell: (s) => link(s.open) },
            { label: i18n.t("Lost"), cell: (s) => link(s.lost) },
            { label: i18n.t("Skipped this stage"), cell: (s) => link(s.skipped) },
            { label: i18n.t("Median days in stage"), cell: (s) => formatNumber(s.median_days, 1) },
          ]}
        />
      </Panel>
    </>
  );
}
