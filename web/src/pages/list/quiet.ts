import { useQueries } from "@tanstack/react-query";
import { api } from "../../api/client";
import type { Item } from "../../api/types";
import { isoDate } from "../../ui/dates";
import { isOpenDeal } from "../../ui/status";

export const quietDays = 14;
const idsPerQuery = 180; // a filter is limited to 8 KiB

// useQuietDeals returns the IDs of the open opportunities that have had no activity for quietDays, and have none
// planned. Other records are ignored.
export function useQuietDeals(items: Item[]): string[] {
  const since = isoDate(new Date(), -quietDays);
  const ids = items
    .filter((o) => o.entity === "opportunity" && isOpenDeal(o) && String(o.created_at) < since)
    .map((o) => o.id)
    .sort();
  const chunks = Array.from({ length: Math.ceil(ids.length / idsPerQuery) }, (_, i) =>
    ids.slice(i * idsPerQuery, (i + 1) * idsPerQuery),
  );
  const results = useQueries({
    queries: chunks.map((chunk) => ({
      queryKey: ["list", "activity", "quiet", since, chunk],
      queryFn: async ({ signal }: { signal: AbortSignal }) => {
        const filter = `opportunity in ${JSON.stringify(chunk)} && at >= date("${since}")`;
        const { rows } = await api.get("/reports", {
          query: { entity: "activity", group: "opportunity", measure: "count", filter },
          signal,
        });
        return chunk.filter((id) => !rows.some(([active]) => active === id));
      },
    })),
  });
  return results.flatMap((r) => r.data ?? []);
}
