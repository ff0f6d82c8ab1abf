import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { fetchPage } from "../../api/client";
import { RowsSkeleton } from "../../ui/Panel";
import type { TimelineEvent } from "./events";
import { EventList } from "./Timeline";

// RecordTimeline shows the activities of a record, and the stage changes of an opportunity.
export function RecordTimeline({ entity, id }: { entity: string; id: string }) {
  const [limit, setLimit] = useState(10);
  const filter = `${entity} == "${id}"`;
  const timeline = useQuery({
    queryKey: ["item", entity, id, "timeline", limit],
    queryFn: async ({ signal }) => {
      const stageChanges =
        entity === "opportunity"
          ? fetchPage("stage_change", { filter, sort: "-created_at", limit }, signal)
          : undefined;
      const params = { filter, sort: "-at", limit, expand: "contact,owner", truncate: 16_384 };
      const activities = await fetchPage("activity", params, signal);
      const toEvents = (
        entity: TimelineEvent["entity"],
        items: TimelineEvent["item"][],
        timeField: string,
      ): TimelineEvent[] => items.map((item) => ({ entity, item, at: String(item[timeField]) }));
      const events = [
        ...toEvents("activity", activities.items, "at"),
        ...toEvents("stage_change", (await stageChanges)?.items ?? [], "created_at"),
      ].sort((a, b) => Date.parse(b.at) - Date.parse(a.at));
      return { events, more: activities.next !== undefined };
    },
    placeholderData: (old) => old,
    meta: { dependsOn: ["activity", "stage_change"] },
  });
  if (!timeline.data) return timeline.error ? null : <RowsSkeleton />;
  return (
    <EventList
      parentEntity={entity}
      id={id}
      {...timeline.data}
      onMore={limit < 100 ? () => setLimit(100) : undefined}
    />
  );
}
