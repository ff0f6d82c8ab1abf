import { i18n } from "@lingui/core";
import { Button, Group, NativeSelect } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { api } from "../../api/client";
import { useEntity } from "../../api/hooks";
import { useUserName } from "../../api/records";
import { type Definition, exportWorkflow, type Workflow } from "../../api/workflows";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { RequestButton } from "../jobs/Log";
import { formatTime } from "../jobs/LogEntry";
import { Flow } from "./Flow";

// Versions shows any saved version of a workflow.
export function Versions({ workflow, onLoad }: { workflow: Workflow; onLoad: (definition: Definition) => void }) {
  const { name } = workflow.definition;
  const { data: versions = [workflow], error } = useQuery({
    queryKey: ["workflow-versions", name, workflow.saved_at],
    queryFn: async ({ signal }) => (await api.get("/workflows/{name}/versions", { path: { name }, signal })).items,
  });
  const [selected, setSelected] = useState<number>();
  const shown = versions.find((v) => v.version === selected) ?? workflow;
  const entity = useEntity(shown.definition.entity);
  const userName = useUserName();
  return (
    <>
      <ErrorAlert error={error} />
      <Group gap="xs">
        <NativeSelect
          aria-label={i18n.t("Version")}
          maw="100%"
          data={versions.map((v) => ({
            value: `${v.version}`,
            label: [i18n.t("Version {n}", { n: v.version }), formatTime(v.saved_at), userName(v.saved_by)].join(" · "),
          }))}
          value={shown.version}
          onChange={(e) => setSelected(Number(e.currentTarget.value))}
        />
        <Button size="xs" variant="default" onClick={() => onLoad(shown.definition)}>
          {i18n.t("Load into editor")}
        </Button>
        <RequestButton request={() => exportWorkflow(shown)}>{i18n.t("Export YAML")}</RequestButton>
      </Group>
      {entity && <Flow entity={entity} definition={shown.definition} />}
    </>
  );
}
