import { i18n } from "@lingui/core";
import { Alert, Button, Group, Menu, Stack, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { api } from "../../api/client";
import { refreshPolled } from "../../api/queue";
import type { Api } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { modelLabel } from "../../ui/filter/segments";
import { ActionDialog } from "../../ui/form/ActionDialog";
import { formatDate, formatDateTime } from "../../ui/format";
import { Icon } from "../../ui/Icon";
import { MoreMenu } from "../../ui/MoreMenu";
import { EmptyState, Panel, RowsSkeleton } from "../../ui/Panel";
import { DataTable } from "./DataTable";
import { formatNumber } from "./format";
import { ModelDialog } from "./ModelDialog";
import { backtestWarning, modelTerm, scheduleLabels, useModels } from "./models";

// ModelsTab lists the saved models with the history of their back-tests.
export default function ModelsTab() {
  const { data, error } = useModels();
  const [editing, setEditing] = useState<Api["ModelDefinition"]>();
  const [deleting, setDeleting] = useState("");
  const refit = useMutation({
    mutationFn: (name: string) => api.post("/analytics/models/{name}/refit", { path: { name } }).then(refreshPolled),
  });
  if (!data) return error ? <ErrorAlert error={error} /> : <RowsSkeleton />;
  return (
    <Stack gap="sm">
      <Group justify="space-between">
        <Text size="sm" c="dimmed">
          {i18n.t("Head office fits models to the records of all territories. Branches receive only the parameters.")}
        </Text>
        {data.can_manage && (
          <Button
            leftSection={<Icon name="plus" />}
            onClick={() => setEditing({ name: "", kind: "score", settings: { entity: "lead" } })}
          >
            {i18n.t("New model")}
          </Button>
        )}
      </Group>
      <ErrorAlert error={refit.error} />
      {data.items.length === 0 && (
        <EmptyState
          icon="trend"
          title={i18n.t("No models yet")}
          hint={i18n.t("An administrator can create a model at head office.")}
        />
      )}
      {data.items.map((model) => (
        <Panel
          key={model.name}
          title={modelLabel(model.name)}
          note={`${modelTerm(model.kind)} · ${scheduleLabels()[model.schedule ?? "weekly"]}`}
          actions={
            data.can_manage && (
              <MoreMenu name={modelLabel(model.name)}>
                <Menu.Item onClick={() => refit.mutate(model.name)}>{i18n.t("Refit now")}</Menu.Item>
                <Menu.Item onClick={() => setEditing(model)}>{i18n.t("Edit")}</Menu.Item>
                <Menu.Item onClick={() => setDeleting(model.name)}>{i18n.t("Delete")}</Menu.Item>
              </MoreMenu>
            )
          }
        >
          <Fits model={model} />
        </Panel>
      ))}
      {editing && <ModelDialog initial={editing} list={data} onClose={() => setEditing(undefined)} />}
      {deleting && (
        <ActionDialog
          title={i18n.t("Delete {name}", { name: modelLabel(deleting) })}
          label={i18n.t("Delete")}
          action={() => api.delete("/analytics/models/{name}", { path: { name: deleting } }).then(refreshPolled)}
          onClose={() => setDeleting("")}
        >
          {i18n.t("Its parameters and history are deleted. Records are not changed.")}
        </ActionDialog>
      )}
    </Stack>
  );
}

const recentFits = 3;

function Fits({ model: { name, fit, error, pending, next_fit, history } }: { model: Api["Model"] }) {
  const [showAll, setShowAll] = useState(false);
  const test = history.find((f) => f.backtest)?.backtest;
  return (
    <Stack gap="xs">
      {error && (
        <Alert color="yellow" title={i18n.t("Fit failed")}>
          {error}
          {fit && <div>{i18n.t("The parameters from {time} are kept.", { time: formatDateTime(fit.at) })}</div>}
        </Alert>
      )}
      {fit?.note && <Text size="sm">{fit.note}</Text>}
      {history.length > 0 && (
        <DataTable
          label={name}
          rows={showAll ? history : history.slice(0, recentFits)}
          columns={[
            { label: i18n.t("Time"), cell: (f) => formatDateTime(f.at) },
            { label: i18n.t("Result"), text: true, cell: (f) => <FitResult fit={f} /> },
            {
              label: i18n.t("Back-test"),
              text: true,
              cell: ({ backtest: b }) => b && `${formatDate(b.from)} – ${formatDate(b.to)}`,
            },
            { label: i18n.t("Observations"), cell: (f) => formatNumber(f.records || undefined) },
            {
              label: test ? modelTerm(test.metric) : i18n.t("This model"),
              cell: (f) => formatNumber(f.backtest?.model, 3),
            },
            {
              label: i18n.t("Baseline: {name}", { name: modelTerm(test?.baseline_name ?? "–") }),
              cell: (f) => formatNumber(f.backtest?.baseline, 3),
            },
          ]}
        />
      )}
      <Group justify="space-between">
        <Text size="xs" c="dimmed" role="status">
          {pending ? i18n.t("Fitting…") : next_fit && i18n.t("Next fit: {time}", { time: formatDateTime(next_fit) })}
        </Text>
        {!showAll && history.length > recentFits && (
          <Button variant="subtle" size="compact-sm" onClick={() => setShowAll(true)}>
            {i18n.t("Show all")}
          </Button>
        )}
      </Group>
    </Stack>
  );
}

function FitResult({ fit }: { fit: Api["ModelFit"] }) {
  const warning = fit.error ? i18n.t("Fit failed") : backtestWarning(fit.backtest);
  return (
    <Text span inherit c={warning && "var(--app-warning)"} title={fit.error ?? fit.note}>
      {warning ?? i18n.t("Better than the baseline")}
    </Text>
  );
}
