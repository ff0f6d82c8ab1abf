import { i18n } from "@lingui/core";
import { Alert, Anchor, Button, Group, Paper, SegmentedControl, Skeleton, Stack, Text, Title } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { Link, useParams } from "@tanstack/react-router";
import { useMemo } from "react";
import { useSchema } from "../../api/hooks";
import { type Saved, type Shown, useResult, useSavedReports } from "../../api/reports";
import type { Schema } from "../../api/types";
import { AsOf } from "../../ui/report/AsOf";
import { FileMenu } from "../../ui/report/FileMenu";
import { groupsOf } from "../../ui/report/measures";
import { stockName } from "../../ui/report/names";
import { ReportView } from "../../ui/report/ReportView";
import { Schedules } from "../../ui/report/Schedules";
import { useAsked } from "./asked";
import { Builder } from "./Builder";
import { SaveMenu } from "./SaveMenu";

const fresh: Saved = { id: "", name: "", entity: "opportunity", group: "stage", measure: "count", shown: "bars" };

// ReportPage builds a report and shows at once what it gives.
export function ReportPage() {
  const { id = "" } = useParams({ strict: false });
  const schema = useSchema().data;
  const reports = useSavedReports();
  const saved = id === "" || id === "new" ? fresh : reports.data?.find((r) => r.id === id);
  if (saved && schema) return <Report key={id} schema={schema} saved={saved} />;
  if (!schema || reports.isPending) return <Skeleton height={400} />;
  return (
    <Alert color="red" title={i18n.t("There is no such report")}>
      {reports.error?.message ?? i18n.t("It was deleted, or is somebody else’s.")}{" "}
      <Anchor component={Link} to="/reports">
        {i18n.t("All reports")}
      </Anchor>
    </Alert>
  );
}

function Report({ schema, saved }: { schema: Schema; saved: Saved }) {
  const [asked, change, changed] = useAsked(saved);
  const { entity, group, measure, filter, period, sort, limit, currency, rate_date } = asked;
  const counted = useMemo(
    () => ({ entity, group, measure, filter, period, sort, limit, currency, rate_date }),
    [entity, group, measure, filter, period, sort, limit, currency, rate_date],
  );
  const [question] = useDebouncedValue(counted, 250);
  const result = useResult(question);
  const name = saved.name ? stockName(saved) : i18n.t("New report");
  return (
    <Stack gap="md">
      <Group justify="space-between">
        <Title order={1}>{name}</Title>
        <Group gap="xs">
          <FileMenu path="reports/file" asked={{ ...counted, title: name }} name={name} />
          {saved.id && <Schedules of={{ kind: "report", id: saved.id }} />}
          <SaveMenu schema={schema} saved={saved} asked={asked} changed={changed} />
        </Group>
      </Group>
      <Builder schema={schema} asked={asked} fixed={saved.id !== ""} error={result.error} onChange={change} />
      <Paper withBorder p="md" component="section" aria-label={i18n.t("Result")}>
        <Stack gap="sm">
          <SegmentedControl
            size="xs"
            style={{ alignSelf: "flex-start", maxWidth: "100%", overflowX: "auto" }}
            aria-label={i18n.t("Shown as")}
            data={ways(groupsOf(asked.group).length)}
            value={asked.shown}
            onChange={(shown) => change({ shown: shown as Shown })}
          />
          {result.data && !result.error ? (
            <div aria-busy={result.isFetching}>
              <ReportView
                asked={question}
                shown={asked.shown ?? "table"}
                result={result.data.data}
                name={name}
                height={360}
              />
            </div>
          ) : result.error ? (
            <Text size="sm" c="dimmed">
              {i18n.t("The result comes when what is marked above is put right.")}
            </Text>
          ) : (
            <Skeleton height={360} />
          )}
          <AsOf rev={result.data?.rev} asOf={result.data?.asOf} />
        </Stack>
      </Paper>
      <div>
        <Button variant="subtle" size="xs" renderRoot={(props) => <Link to="/reports" {...props} />}>
          {i18n.t("All reports")}
        </Button>
      </div>
    </Stack>
  );
}

// ways are the looks that fit so many groups.
const ways = (groups: number) => [
  { value: "table", label: i18n.t("Table") },
  { value: "number", label: i18n.t("One number"), disabled: groups !== 0 },
  { value: "pivot", label: i18n.t("Pivot"), disabled: groups !== 2 },
  { value: "bars", label: i18n.t("Bars"), disabled: groups === 0 || groups > 2 },
  { value: "line", label: i18n.t("Line"), disabled: groups === 0 || groups > 2 },
  { value: "funnel", label: i18n.t("Funnel"), disabled: groups !== 1 },
  { value: "map", label: i18n.t("Map"), disabled: groups !== 1 },
];
