import { i18n } from "@lingui/core";
import type { Entity } from "../api/types";
import { type IconName, iconOf } from "../ui/Icon";

// A MenuItem is a page in the sidebar.
export interface MenuItem {
  to: string;
  label: string;
  icon: IconName;
}

// firstCustomId is the lowest ID of a custom entity.
export const firstCustomId = 1024;

// The built-in entities that have a list in the sidebar. Users open others, such as order lines, from related records.
const listedEntities =
  `account contact lead opportunity campaign activity quote order shipment return_order invoice credit_note payment
  case article saved_reply feedback product pipeline exchange_rate service_level queue calendar letterhead
  message_template`.split(/\s+/);

// The pages that each built-in role works in. Any other role gets those of a manager.
const pagesByRole: Record<string, string> = {
  sales: "account contact lead opportunity quote order",
  service: "desk case account contact article",
  billing: "invoice payment credit_note order account",
  shipping: "order shipment return_order product",
  manager: "account contact lead opportunity order invoice desk",
};

// browsableEntities returns the entities that have a list page of their own, the custom ones last.
export function browsableEntities(entities: Entity[]): Entity[] {
  const builtin = listedEntities.flatMap((name) => entities.filter((e) => e.name === name));
  return [...builtin, ...entities.filter((e) => e.id >= firstCustomId && !e.owned)];
}

// menuFor splits the pages into those for the user's roles, which include custom entities, and the others.
export function menuFor(roles: string[], entities: Entity[]): { main: MenuItem[]; more: MenuItem[] } {
  const listed = browsableEntities(entities);
  const items: MenuItem[] = [
    ...(listed.some((e) => e.name === "case")
      ? [{ to: "/desk", label: i18n.t("Help desk"), icon: "inbox" } as const]
      : []),
    ...listed.map((e) => ({ to: `/${e.name}`, label: e.plural, icon: iconOf(e.name) })),
    { to: "/reports", label: i18n.t("Reports"), icon: "chart" },
    { to: "/fleet", label: i18n.t("Sync status"), icon: "map" },
  ];
  const names = (roles.length > 0 ? roles : ["manager"]).flatMap((role) =>
    (pagesByRole[role] ?? pagesByRole.manager)?.split(" "),
  );
  const mainNames = new Set([
    ...names,
    ...listed.filter((e) => e.id >= firstCustomId && !e.reference).map((e) => e.name),
  ]);
  const main = [...mainNames].flatMap((name) => items.filter((item) => item.to === `/${name}`));
  return { main, more: items.filter((item) => !main.includes(item)) };
}
