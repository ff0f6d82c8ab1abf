import { useDebouncedValue } from "@mantine/hooks";
import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { api } from "./client";
import type { Op } from "./records";
import type { Item } from "./types";

// previewMutation returns the records as an edit would leave them, including computed totals. Nothing is
// saved.
export const previewMutation = async (ops: Op[], signal?: AbortSignal): Promise<Item[]> =>
  (await api.post("/mutations/preview", { body: { ops }, signal })).records;

// useMutationPreview previews an edit as the user types. It keeps the last result until a newer one
// arrives.
export function useMutationPreview(ops: Op[] | undefined) {
  const [serialized] = useDebouncedValue(ops ? JSON.stringify(ops) : "", 100);
  const enabled = serialized !== "" && serialized !== "[]";
  const preview = useQuery({
    queryKey: ["trial", serialized],
    queryFn: ({ signal }) => previewMutation(JSON.parse(serialized), signal),
    placeholderData: keepPreviousData,
    enabled: enabled,
    retry: false,
    gcTime: 10_000,
  });
  return { records: enabled ? (preview.data ?? []) : [], error: enabled ? preview.error : null };
}
