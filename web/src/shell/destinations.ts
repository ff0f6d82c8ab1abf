import { i18n } from "@lingui/core";
import type { Privilege } from "../api/currentUser";
import type { Entity } from "../api/types";
import { pluralOf } from "../ui/labels";
import { settingsPages } from "../ui/settingsPages";
import { groupByArea, iconOf } from "./areas";
import type { IconName } from "./Icon";

// A Destination is a page that the command palette can open.
export interface Destination {
  to: string;
  label: string;
  icon: IconName;
  keywords?: string; // extra search terms
  recycleBin?: string; // an entity whose recycle bin opens on top of the page
}

// destinations returns the pages available to a user with the given privileges and import permission.
export function destinations(entities: Entity[], privileges: Privilege[], canImport: boolean): Destination[] {
  const page = (to: string, label: string, icon: IconName, keywords?: string): Destination => ({
    to,
    label,
    icon,
    keywords,
  });
  const listEntities = groupByArea(entities).flatMap((a) => a.entities);
  return [
    page("/", i18n.t("Home"), "home"),
    page("/reviews", i18n.t("Needs review"), "bell", i18n.t("conflicts, approvals")),
    page("/dashboards", i18n.t("Dashboards"), "gauge"),
    page("/reports", i18n.t("Reports"), "chart"),
    page("/reports/new", i18n.t("New report"), "chart"),
    page("/desk", i18n.t("Help desk"), "clock", i18n.t("support, tickets")),
    page("/call", i18n.t("Call"), "people"),
    ...listEntities.map((e) => page(`/${e.name}`, pluralOf(e), iconOf(e.name))),
    page("/agenda", i18n.t("Calendar"), "calendar"),
    ...(canImport ? [page("/import", i18n.t("Import"), "upload", i18n.t("imports, upload, CSV"))] : []),
    ...(privileges.length > 0 ? [page("/admin", i18n.t("Settings"), "gear", i18n.t("administration, setup"))] : []),
    ...settingsPages()
      .filter((settingsPage) => !settingsPage.privilege || privileges.includes(settingsPage.privilege))
      .map((settingsPage) => page(settingsPage.to, settingsPage.label, settingsPage.icon, settingsPage.keywords)),
    ...listEntities.map((e) => ({
      ...page(`/${e.name}`, i18n.t("Recycle bin: {list}", { list: pluralOf(e) }), "return"),
      keywords: i18n.t("trash, deleted records, restore"),
      recycleBin: e.name,
    })),
  ];
}
