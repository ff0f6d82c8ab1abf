import { i18n } from "@lingui/core";
import { Button, Group, Text } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { api } from "../../api/client";
import { queryClient } from "../../api/hooks";
import type { Plugin } from "../../api/plugins";
import type { Api } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { Panel, RowsSkeleton } from "../../ui/Panel";
import css from "../../ui/parts.module.css";
import { Rows } from "../../ui/Rows";

type Feature = Api["PluginFeature"] & { plugin: string };

interface Props {
  plugins: Plugin[];
  entity: string;
  id: string;
  lineEntity?: string;
}

// PluginPanels shows the panels and actions that plug-ins add to a record.
export function PluginPanels({ plugins, entity, id, lineEntity }: Props) {
  const features = (kind: "actions" | "panels") =>
    plugins.flatMap((p) => p[kind].filter((f) => f.entity === entity).map((f) => ({ ...f, plugin: p.name })));
  const actions = features("actions");
  return (
    <>
      {features("panels").map((panel) => (
        <PluginPanel key={`${panel.plugin}/${panel.name}`} panel={panel} id={id} lineEntity={lineEntity} />
      ))}
      {actions.length > 0 && <Actions key={id} actions={actions} id={id} />}
    </>
  );
}

function PluginPanel({ panel, id, lineEntity }: { panel: Feature; id: string; lineEntity?: string }) {
  const { data, error, isPending } = useQuery({
    queryKey: ["plugin-panel", id, panel.plugin, panel.name],
    queryFn: ({ signal }) =>
      api.get("/plugins/{name}/panels/{panel}/{entity}/{id}", {
        path: { name: panel.plugin, panel: panel.name, entity: panel.entity, id },
        signal,
      }),
    meta: { dependsOn: [panel.entity, lineEntity] },
    staleTime: 0, // the plug-in may read other entities too
  });
  return (
    <Panel title={panel.label}>
      {isPending && <RowsSkeleton rows={1} />}
      <ErrorAlert error={error} />
      {data?.items.length === 0 && <span className={css.muted}>{i18n.t("Nothing to show")}</span>}
      <Rows>
        {data?.items.map((row, i) => (
          // biome-ignore lint/suspicious/noArrayIndexKey: rows have no identity
          <li key={i} className={css.row} style={{ justifyContent: "space-between", overflowWrap: "anywhere" }}>
            <span className={css.muted}>{row.label}</span>
            <Text span inherit ta="end">
              {row.value}
            </Text>
          </li>
        ))}
      </Rows>
    </Panel>
  );
}

function Actions({ actions, id }: { actions: Feature[]; id: string }) {
  const run = useMutation({
    mutationFn: (a: Feature) =>
      api.post("/plugins/{name}/actions/{action}/{entity}/{id}", {
        path: { name: a.plugin, action: a.name, entity: a.entity, id },
      }),
    onSuccess: () => void queryClient.invalidateQueries({ queryKey: ["plugin-panel", id] }),
  });
  return (
    <Panel title={i18n.t("Plug-in actions")} note={<span role="status">{run.isSuccess && i18n.t("Saved")}</span>}>
      <Group gap="xs" mt={4}>
        {actions.map((a) => (
          <Button
            key={`${a.plugin}/${a.name}`}
            size="xs"
            variant="default"
            disabled={run.isPending}
            onClick={() => run.mutate(a)}
          >
            {a.label}
          </Button>
        ))}
      </Group>
      <ErrorAlert error={run.error} mt="xs" />
    </Panel>
  );
}
