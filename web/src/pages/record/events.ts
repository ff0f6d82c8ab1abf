import type { Overview } from "../../api/overview";
import type { Item } from "../../api/types";

// timelineEntities are the entities that have a timeline. An activity refers to each through a link field named
// after the entity.
export const timelineEntities = new Set([
  "account",
  "contact",
  "lead",
  "opportunity",
  "case",
  "quote",
  "order",
  "invoice",
]);

// isMessage reports whether an activity is an email or fax that Tradepost sends or has received, and not one that a
// user has logged.
export const isMessage = (activity: Item): boolean =>
  (activity.created_by === "mail" && activity.direction === "in") ||
  ((activity.kind === "email" || activity.kind === "fax") &&
    Boolean(activity.delivery ?? activity.mailbox ?? activity.thread));

// TimelineEvent is one entry of a timeline.
export interface TimelineEvent {
  at: string;
  item: Item;
  entity: "activity" | "case" | "order" | "feedback" | "stage_change" | "campaign_member";
}

// channelOf returns an event's channel: the kind of an activity, or else the entity name.
export const channelOf = ({ entity, item }: TimelineEvent): string =>
  entity === "activity" ? String(item.kind) : entity.replace("_member", "");

// eventsOf merges the records of a customer overview into one list, newest first.
export function eventsOf(overview: Pick<Overview, "activities" | "cases" | "orders" | "feedback">): TimelineEvent[] {
  const toEvents = (entity: TimelineEvent["entity"], items: Item[], timeField: string): TimelineEvent[] =>
    items.filter((item) => item[timeField]).map((item) => ({ entity, item, at: String(item[timeField]) }));
  return [
    ...toEvents("activity", overview.activities.items, "at"),
    ...toEvents("case", overview.cases.items, "created_at"),
    ...toEvents(
      "order",
      overview.orders.items.map((order) => order.record),
      "order_date",
    ),
    ...toEvents("feedback", overview.feedback.items, "given_at"),
  ].sort((a, b) => Date.parse(b.at) - Date.parse(a.at));
}
