import { i18n } from "@lingui/core";
import type { Privilege } from "../api/currentUser";
import type { Entity } from "../api/types";
import { type IconName, iconOf } from "../ui/Icon";
import { pluralOf } from "../ui/labels";
import { presetsOf } from "../ui/presets";
import { settingsPagesFor } from "../ui/settingsPages";
import { browsableEntities } from "./menu";

// A Destination is a page that the command palette can open.
interface Destination {
  to: string;
  label: string;
  icon: IconName;
  board?: string; // the field of a board
  view?: string; // a ready-made view of the list
  keywords?: string; // extra search terms
  recycleBin?: string; // an entity whose recycle bin opens on top of the page
}

// synonymsOf returns the other names that users know an entity by, from other CRMs or everyday speech.
export const synonymsOf = (entity: string): string | undefined =>
  ({
    account: i18n.t("companies, company, customers, clients, organizations"),
    contact: i18n.t("people, persons"),
    lead: i18n.t("prospects"),
    opportunity: i18n.t("deals, pipeline"),
    activity: i18n.t("tasks, to-dos, notes, calls, meetings"),
    campaign: i18n.t("marketing, newsletters, mass email"),
    quote: i18n.t("offers, estimates, proposals"),
    shipment: i18n.t("deliveries"),
    invoice: i18n.t("bills, receivables"),
    credit_note: i18n.t("refunds"),
    case: i18n.t("tickets, support, issues"),
    article: i18n.t("knowledge base, FAQ"),
    saved_reply: i18n.t("macros, snippets, canned responses, templates"),
    product: i18n.t("catalog, items, prices"),
    exchange_rate: i18n.t("currency, currencies"),
    service_level: "SLA",
    calendar: i18n.t("business hours, holidays"),
  })[entity];

// destinations returns the pages available to a user with the given privileges, import permission and ID.
export function destinations(
  entities: Entity[],
  privileges: Privilege[],
  canImport: boolean,
  userID?: string,
): Destination[] {
  const page = (to: string, label: string, icon: IconName, keywords?: string): Destination => ({
    to,
    label,
    icon,
    keywords,
  });
  const importKeywords = `${i18n.t("imports, upload, CSV")}, Salesforce, HubSpot, Pipedrive, Dynamics`;
  const listEntities = browsableEntities(entities);
  return [
    page("/", i18n.t("Home"), "home"),
    page("/reviews", i18n.t("Needs review"), "review", i18n.t("conflicts, approvals")),
    page("/dashboards", i18n.t("Dashboards"), "gauge", i18n.t("analytics, charts, forecast")),
    page("/insights/targets", i18n.t("Targets"), "trend", i18n.t("quotas, goals, attainment")),
    page("/insights", i18n.t("Insights"), "trend", i18n.t("forecast, funnel, trends, segments, churn, cross-sell")),
    page("/reports", i18n.t("Reports"), "chart"),
    page("/reports/new", i18n.t("New report"), "chart"),
    page("/desk", i18n.t("Help desk"), "inbox", i18n.t("support, tickets")),
    page("/call", i18n.t("Call"), "phone"),
    ...listEntities.map((e) => page(`/${e.name}`, pluralOf(e), iconOf(e.name), synonymsOf(e.name))),
    page("/emails", i18n.t("Emails"), "mail", i18n.t("Inbox")),
    page("/agenda", i18n.t("Calendar"), "calendar", i18n.t("agenda, schedule, meetings")),
    ...listEntities
      .filter((e) => e.name === "opportunity")
      .map(() => ({
        ...page("/opportunity", i18n.t("Opportunity board"), "target", i18n.t("kanban, deals, pipeline")),
        board: "stage",
      })),
    ...(canImport ? [page("/import", i18n.t("Import"), "upload", importKeywords)] : []),
    page("/admin", i18n.t("Settings"), "gear", i18n.t("administration, setup")),
    ...settingsPagesFor(privileges)
      .filter(({ to }) => to !== "/import")
      .map((settingsPage) => page(settingsPage.to, settingsPage.label, settingsPage.icon, settingsPage.keywords)),
    ...listEntities.flatMap((e) =>
      presetsOf(e, userID).map((p) => ({
        ...page(`/${e.name}`, `${pluralOf(e)}: ${p.label}`, iconOf(e.name)),
        view: p.id,
      })),
    ),
    ...listEntities.map((e) => ({
      ...page(`/${e.name}`, i18n.t("Recycle bin: {list}", { list: pluralOf(e) }), "return"),
      keywords: i18n.t("trash, deleted records, restore"),
      recycleBin: e.name,
    })),
  ];
}
