import { useDebouncedValue } from "@mantine/hooks";
import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { ask } from "./client";
import type { Op } from "./records";
import type { Item } from "./types";

// tryOut asks the node what an edit would make of the records that it changes, totals and all. Nothing is kept.
export const tryOut = async (ops: Op[], signal?: AbortSignal): Promise<Item[]> =>
  (await ask("POST", "mutations/try", { body: { ops }, signal })).records;

// useTrial tries an edit out while it is typed, and has the last answer until there is a newer one.
export function useTrial(ops: Op[] | undefined) {
  const [asked] = useDebouncedValue(ops ? JSON.stringify(ops) : "", 100);
  const on = asked !== "" && asked !== "[]";
  const trial = useQuery({
    queryKey: ["trial", asked],
    queryFn: ({ signal }) => tryOut(JSON.parse(asked), signal),
    placeholderData: keepPreviousData,
    enabled: on,
    retry: false,
    gcTime: 10_000,
  });
  return { records: on ? (trial.data ?? []) : [], error: on ? trial.error : null };
}
