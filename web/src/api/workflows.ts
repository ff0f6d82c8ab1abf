import { useQuery } from "@tanstack/react-query";
import { callApi, get } from "./client";
import { saveBlob } from "./download";
import { polled } from "./queue";
import type { Api } from "./types";

export type Workflow = Api["Workflow"];
export type Definition = Api["WorkflowDefinition"];
export type Trigger = Api["WorkflowTrigger"];
export type Step = Api["WorkflowStep"];
export type Run = Api["WorkflowRun"];

export const useWorkflows = () =>
  useQuery({ ...polled("workflows"), queryFn: async ({ signal }) => (await get("workflows", {}, signal)).items });

export const useTemplates = () =>
  useQuery({
    queryKey: ["workflow-templates"],
    queryFn: async ({ signal }) => (await get("workflow-templates", {}, signal)).items,
  });

export const saveWorkflow = (body: Api["WorkflowSave"]) => callApi("POST", "workflows", { body });

// exportWorkflow downloads a version as YAML.
export async function exportWorkflow({ definition: { name }, version }: Api["WorkflowVersion"]): Promise<void> {
  const { yaml = "" } = await get(`workflows/${name}/yaml`, { version });
  saveBlob(new Blob([yaml], { type: "application/yaml" }), `${name}.yaml`);
}
