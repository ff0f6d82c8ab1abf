import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { page } from "../../api/client";
import type { Event } from "./events";
import { Events } from "./Timeline";

// told are the entities beside customers of which activities tell, each by a link of its name.
export const told = new Set(["lead", "opportunity", "case", "order"]);

// Story is what happened with a lead, an opportunity, a case or an order.
export function Story({ entity, id }: { entity: string; id: string }) {
  const [limit, setLimit] = useState(10);
  const filter = `${entity} == "${id}"`;
  const past = useQuery({
    queryKey: ["item", entity, id, "story", limit],
    queryFn: async ({ signal }) => {
      const moves =
        entity === "opportunity" ? page("stage_change", { filter, sort: "-created_at", limit }, signal) : undefined;
      const activities = await page("activity", { filter, sort: "-at", limit, expand: "contact,owner" }, signal);
      const of = (entity: Event["entity"], items: Event["item"][], at: string): Event[] =>
        items.map((item) => ({ entity, item, at: String(item[at]) }));
      const events = [
        ...of("activity", activities.items, "at"),
        ...of("stage_change", (await moves)?.items ?? [], "created_at"),
      ].sort((a, b) => Date.parse(b.at) - Date.parse(a.at));
      return { events, more: activities.next !== undefined };
    },
    placeholderData: (old) => old,
    meta: { shows: ["activity", "stage_change"] },
  });
  if (!past.data) return null;
  return <Events of={entity} id={id} {...past.data} onMore={limit < 100 ? () => setLimit(100) : undefined} />;
}
