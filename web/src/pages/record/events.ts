import type { Overview } from "../../api/overview";
import type { Item } from "../../api/types";

// An Event is one thing that happened with a customer, on whatever channel.
export interface Event {
  at: string;
  item: Item;
  entity: "activity" | "case" | "order" | "feedback" | "stage_change";
}

// channelOf is the way on which something happened: a kind of activity, or another entity.
export const channelOf = ({ entity, item }: Event): string => (entity === "activity" ? String(item.kind) : entity);

// eventsOf puts what an overview knows of a customer into one order, the newest first.
export function eventsOf(o: Pick<Overview, "activities" | "cases" | "orders" | "feedback">): Event[] {
  const of = (entity: Event["entity"], items: Item[], at: string): Event[] =>
    items.filter((item) => item[at]).map((item) => ({ entity, item, at: String(item[at]) }));
  return [
    ...of("activity", o.activities.items, "at"),
    ...of("case", o.cases.items, "created_at"),
    ...of(
      "order",
      o.orders.items.map((order) => order.record),
      "order_date",
    ),
    ...of("feedback", o.feedback.items, "given_at"),
  ].sort((a, b) => Date.parse(b.at) - Date.parse(a.at));
}
