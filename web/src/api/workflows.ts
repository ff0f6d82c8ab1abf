import { useQuery } from "@tanstack/react-query";
import { api } from "./client";
import { saveBlob } from "./download";
import { polled } from "./queue";
import type { Api } from "./types";

export type Workflow = Api["Workflow"];
export type Definition = Api["WorkflowDefinition"];
export type Trigger = Api["WorkflowTrigger"];
export type Step = Api["WorkflowStep"];
export type Run = Api["WorkflowRun"];

export const useWorkflows = () =>
  useQuery({ ...polled("workflows"), queryFn: async ({ signal }) => (await api.get("/workflows", { signal })).items });

export const useTemplates = () =>
  useQuery({
    queryKey: ["workflow-templates"],
    queryFn: async ({ signal }) => (await api.get("/workflow-templates", { signal })).items,
  });

export const saveWorkflow = (body: Api["WorkflowSave"]) => api.post("/workflows", { body });

// exportWorkflow downloads a version as YAML.
export async function exportWorkflow({ definition: { name }, version }: Api["WorkflowVersion"]): Promise<void> {
  const { yaml = "" } = await api.get("/workflows/{name}/yaml", { path: { name }, query: { version } });
  saveBlob(new Blob([yaml], { type: "application/yaml" }), `${name}.yaml`);
}
