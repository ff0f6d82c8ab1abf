import { useQuery } from "@tanstack/react-query";
import { api } from "./client";
import { entityOf } from "./records";
import type { Api, Item } from "./types";

export const recordWorkflowsKey = (item: Item) => ["item", entityOf(item), item.id, "workflows"];

// pollInterval returns how often to refetch a record's runs, in milliseconds. Runs produce no change events, and one
// that an edit triggers appears only after the edit.
function pollInterval(item: Item, runs: Api["WorkflowRun"][] = []): number {
  const isNear = (time = "") => Math.abs(Date.now() - Date.parse(time)) < 20_000;
  const active = runs.filter((run) => !["done", "failed", "stopped"].includes(run.state));
  if (active.some((run) => run.state === "requested" || isNear(run.time)) || isNear(item.updated_at)) return 2_000;
  return active.length > 0 ? 10_000 : 60_000;
}

// useRecordWorkflows returns the workflow buttons and runs of a record.
export function useRecordWorkflows(item: Item): Api["RecordWorkflows"] {
  const { data } = useQuery({
    queryKey: recordWorkflowsKey(item),
    queryFn: ({ signal }) => api.get("/workflow-runs", { query: { entity: entityOf(item), record: item.id }, signal }),
    refetchInterval: (query) => pollInterval(item, query.state.data?.runs),
    staleTime: 0,
    meta: {
      // An approval request is a task.
      dependsOn: (entity: string, data?: Api["RecordWorkflows"]) =>
        entity === "activity" && (!data || data.buttons.length + data.runs.length > 0),
    },
  });
  return data ?? { buttons: [], runs: [] };
}
