import { useDebouncedValue } from "@mantine/hooks";
import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { api } from "./client";
import type { Op } from "./records";
import type { Item } from "./types";

// useMutationPreview previews an edit as the user types. It keeps the last result until a newer one
// arrives.
export function useMutationPreview(ops: Op[] | undefined) {
  const [serialized] = useDebouncedValue(ops ? JSON.stringify(ops) : "", 100);
  const enabled = serialized !== "" && serialized !== "[]";
  const preview = useQuery({
    queryKey: ["trial", serialized],
    queryFn: ({ signal }) => api.post("/mutations/preview", { body: { ops: JSON.parse(serialized) as Op[] }, signal }),
    placeholderData: keepPreviousData,
    enabled: enabled,
    retry: false,
    gcTime: 10_000,
  });
  const data = enabled ? preview.data : undefined;
  const records: Item[] = data?.records ?? [];
  return { records, shortfall: data?.shortfall, error: enabled ? preview.error : null };
}
