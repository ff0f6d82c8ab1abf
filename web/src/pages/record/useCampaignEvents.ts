import { useQuery } from "@tanstack/react-query";
import { fetchPage } from "../../api/client";
import { useEntity } from "../../api/hooks";
import type { TimelineEvent } from "./events";

// useCampaignEvents returns the latest campaign emails that were sent to a contact or lead.
export function useCampaignEvents(entity: string, id: string): TimelineEvent[] {
  const filter = `${entity} == "${id}" && sent_at != null`;
  const { data } = useQuery({
    queryKey: ["list", "campaign_member", filter],
    queryFn: ({ signal }) => fetchPage("campaign_member", { filter, sort: "-sent_at", expand: "campaign" }, signal),
    enabled: useEntity("campaign_member") !== undefined && (entity === "contact" || entity === "lead"),
  });
  return data?.items.map((item) => ({ entity: "campaign_member", item, at: String(item.sent_at) })) ?? [];
}
