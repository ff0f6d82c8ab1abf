import { i18n } from "@lingui/core";
import type { Entity } from "../api/types";
import type { IconName } from "./Icon";

// An Area is a section of the navigation menu.
export interface Area {
  name: AreaName;
  entities: Entity[];
}

export type AreaName = "customers" | "sales" | "service" | "catalog" | "custom";

const entitiesByArea: [AreaName, string[]][] = [
  ["customers", ["account", "contact", "lead", "activity"]],
  ["sales", ["opportunity", "quote", "order", "invoice", "credit_note", "payment"]],
  ["service", ["case", "feedback", "article", "return_order"]],
  ["catalog", ["product", "pipeline", "exchange_rate", "service_level", "queue", "calendar"]],
  ["custom", []],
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
  permission: "shield",
  rule: "check",
  service_account: "key",
  letterhead: "document",
};

export const iconOf = (entity: string): IconName => icons[entity] ?? "list";

// firstCustomId is the lowest ID of a custom entity.
export const firstCustomId = 1024;

// groupByArea groups the entities of the navigation menu by area, in the order of entitiesByArea. Custom
// entities form their own area. Other entities, such as order lines, are left out: users open them from
// related records.
export function groupByArea(entities: Entity[]): Area[] {
  const byName = new Map(entities.map((e) => [e.name, e]));
  return entitiesByArea
    .map(([name, names]) => ({
      name,
      entities:
        name === "custom"
          ? entities.filter((e) => e.id >= firstCustomId && !e.owned)
          : names.map((n) => byName.get(n)).filter((e) => e !== undefined),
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
    case "catalog":
      return i18n.t("Catalog");
    case "custom":
      return i18n.t("Custom objects");
  }
}
