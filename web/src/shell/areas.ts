import { i18n } from "@lingui/core";
import type { Entity } from "../api/types";
import type { IconName } from "./Icon";

// An Area is a kind of work, with the entities that it is done with.
export interface Area {
  name: AreaName;
  entities: Entity[];
}

export type AreaName = "customers" | "sales" | "service" | "catalogue" | "own";

const work: [AreaName, string[]][] = [
  ["customers", ["account", "contact", "lead", "activity"]],
  ["sales", ["opportunity", "quote", "order", "invoice", "credit_note", "payment"]],
  ["service", ["case", "feedback", "article", "return_order"]],
  ["catalogue", ["product", "pipeline", "exchange_rate", "service_level", "queue", "calendar"]],
  ["own", []],
];

const icons: Record<string, IconName> = {
  account: "building",
  contact: "people",
  lead: "spark",
  activity: "check",
  opportunity: "target",
  quote: "document",
  order: "cart",
  invoice: "invoice",
  credit_note: "return",
  payment: "coin",
  case: "lifebuoy",
  feedback: "star",
  article: "book",
  return_order: "return",
  product: "box",
  pipeline: "funnel",
  exchange_rate: "coin",
  service_level: "clock",
  queue: "list",
  calendar: "calendar",
  user: "person",
  site: "map",
  territory: "map",
  right: "shield",
  rule: "check",
  connector: "key",
  letterhead: "document",
};

export const iconOf = (entity: string): IconName => icons[entity] ?? "list";

// Entities that the company has made itself have ids from here on.
export const firstOwn = 1024;

// areas puts the entities that people open by themselves where their work is, in the order of that
// work. Those which the company has made are an area of their own; others are found from records.
export function areas(entities: Entity[]): Area[] {
  const known = new Map(entities.map((e) => [e.name, e]));
  return work
    .map(([name, names]) => ({
      name,
      entities:
        name === "own"
          ? entities.filter((e) => e.id >= firstOwn && !e.owned)
          : names.map((n) => known.get(n)).filter((e) => e !== undefined),
    }))
    .filter((a) => a.entities.length > 0);
}

export function areaLabel(name: AreaName): string {
  switch (name) {
    case "customers":
      return i18n.t("Customers");
    case "sales":
      return i18n.t("Sales");
    case "service":
      return i18n.t("Service");
    case "catalogue":
      return i18n.t("Catalogue");
    case "own":
      return i18n.t("Your own");
  }
}
