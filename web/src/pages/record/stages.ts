import { useQuery } from "@tanstack/react-query";
import { fetchPage } from "../../api/client";
import { useEntity } from "../../api/hooks";
import type { Field, Item, RecordRef } from "../../api/types";

// A Stage is a step of a sales pipeline.
export interface Stage {
  value: string;
  result: string; // open, won or lost
}

const defaultResults: Record<string, string> = { "Closed Won": "won", "Closed Lost": "lost" };

// stagesOf returns the stages of an opportunity's pipeline in order. records are the stages of all pipelines. If the
// pipeline has none, the field's options stand in for them.
function stagesOf(deal: Item, field: Field, records: Item[]): Stage[] {
  const same = (a: unknown, b: unknown) => String(a).toLowerCase() === String(b).toLowerCase();
  const options = field.options?.map((o) => o.value) ?? [];
  const own = records.filter((s) => same((s.pipeline as RecordRef).title, deal.pipeline ?? "Sales"));
  if (own.length === 0) return options.map((value) => ({ value, result: defaultResults[value] ?? "open" }));
  return own
    .toSorted((a, b) => Number(a.position) - Number(b.position))
    .map((s) => ({ value: options.find((o) => same(o, s.name)) ?? String(s.name), result: String(s.result) }));
}

// useStages returns undefined while the stages are loading.
export function useStages(deal: Item, field: Field): Stage[] | undefined {
  const { data, isLoading } = useQuery({
    queryKey: ["list", "stage", "all"],
    queryFn: ({ signal }) => fetchPage("stage", { limit: 500, expand: "pipeline" }, signal),
    enabled: useEntity("stage") !== undefined,
    staleTime: 600_000,
  });
  return isLoading ? undefined : stagesOf(deal, field, data?.items ?? []);
}
