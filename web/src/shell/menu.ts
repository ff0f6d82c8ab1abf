import { i18n } from "@lingui/core";
import type { Entity } from "../api/types";
import { type IconName, iconOf } from "../ui/Icon";

// A MenuItem is a page in the sidebar.
export interface MenuItem {
  to: string;
  label: string;
  icon: IconName;
}

interface MenuGroup {
  title: string;
  items: MenuItem[];
}

// firstCustomId is the lowest ID of a custom entity.
export const firstCustomId = 1024;

// The pages of the sidebar, by group. Users open other built-in entities, such as order lines, from related records.
const groups: [title: () => string, pages: string][] = [
  [() => i18n.t("Sales"), "account contact lead opportunity campaign activity quote"],
  [() => i18n.t("Orders and products"), "order shipment return_order product"],
  [() => i18n.t("Billing"), "invoice credit_note payment"],
  [() => i18n.t("Customer service"), "desk case article saved_reply feedback"],
  [() => i18n.t("Reporting"), "reports fleet"],
  [() => i18n.t("Reference data"), "pipeline exchange_rate service_level queue calendar letterhead message_template"],
];

const listedPages = groups.flatMap(([, pages]) => pages.split(" "));

// groupOf returns the index of a page's group. Reference tables are in the last one.
function groupOf({ to }: MenuItem): number {
  const index = groups.findIndex(([, pages]) => pages.split(" ").includes(to.slice(1)));
  return index < 0 ? groups.length - 1 : index;
}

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
  const builtin = listedPages.flatMap((name) => entities.filter((e) => e.name === name && e.id < firstCustomId));
  return [...builtin, ...entities.filter((e) => e.id >= firstCustomId && !e.owned)];
}

// menuFor splits the pages into those for the user's roles, which include custom entities, and groups of the others.
export function menuFor(roles: string[], entities: Entity[]): { main: MenuItem[]; more: MenuGroup[] } {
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
  const others = items.filter((item) => !main.includes(item));
  const more = groups.map(([title], i) => ({ title: title(), items: others.filter((item) => groupOf(item) === i) }));
  return { main, more: more.filter((group) => group.items.length > 0) };
}
