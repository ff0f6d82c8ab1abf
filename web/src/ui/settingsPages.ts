import { i18n } from "@lingui/core";
import type { Privilege } from "../api/currentUser";
import type { IconName } from "./Icon";

// A SettingsPage describes one page under Settings.
interface SettingsPage {
  to: string;
  group: "general" | "people" | "records" | "system";
  icon: IconName;
  label: string;
  keywords?: string; // extra search terms for the command palette
  privilege?: Privilege; // required privilege; if absent, the page is open to all users
}

// settingsGroups returns the groups of settings pages, with their headings.
export const settingsGroups = (): [SettingsPage["group"], string][] => [
  ["general", i18n.t("General")],
  ["people", i18n.t("Users and security")],
  ["records", i18n.t("Customization")],
  ["system", i18n.t("System")],
];

// settingsPagesFor returns the settings pages that a user with the given privileges can open.
export const settingsPagesFor = (privileges: Privilege[] = []) =>
  settingsPages().filter((page) => !page.privilege || privileges.includes(page.privilege));

// settingsPages returns the pages under Settings in display order.
export const settingsPages = (): SettingsPage[] => [
  {
    to: "/admin/company",
    group: "general",
    icon: "building",
    label: i18n.t("Company"),
    keywords: `${i18n.t("logo, country, currency, time zone, language, organization")}, ${i18n.t("Recovery key")}`,
    privilege: "administer",
  },
  {
    to: "/admin/rates",
    group: "general",
    icon: "coin",
    label: i18n.t("Exchange rates"),
  },
  {
    to: "/admin/users",
    group: "people",
    icon: "people",
    label: i18n.t("Users"),
    keywords: i18n.t("people, team members, invite, reset password"),
    privilege: "administer",
  },
  {
    to: "/admin/site-users",
    group: "people",
    icon: "people",
    label: i18n.t("Users at your site"),
    keywords: i18n.t("people, team members, invite, reset password"),
    privilege: "manage_site",
  },
  {
    to: "/team",
    group: "people",
    icon: "people",
    label: i18n.t("Teams"),
    privilege: "administer",
  },
  {
    to: "/admin/roles",
    group: "people",
    icon: "shield",
    label: i18n.t("Roles and permissions"),
    privilege: "administer",
  },
  {
    to: "/admin/territories",
    group: "people",
    icon: "map",
    label: i18n.t("Territories"),
    keywords: i18n.t("sites, branches, regions"),
    privilege: "administer",
  },
  {
    to: "/admin/tokens",
    group: "people",
    icon: "key",
    label: i18n.t("API keys"),
    keywords: i18n.t("tokens, service accounts, integrations"),
    privilege: "administer",
  },
  {
    to: "/admin/audit",
    group: "people",
    icon: "search",
    label: i18n.t("Audit log"),
    privilege: "audit",
  },
  {
    to: "/admin/break-glass",
    group: "people",
    icon: "lifebuoy",
    label: i18n.t("Break-glass access"),
    keywords: i18n.t("emergency access"),
  },
  {
    to: "/admin/privacy",
    group: "people",
    icon: "person",
    label: i18n.t("Privacy"),
    keywords: i18n.t("GDPR, personal data, erasure, retention"),
    privilege: "erase",
  },
  {
    to: "/admin/entities",
    group: "records",
    icon: "list",
    label: i18n.t("Objects"),
    keywords: i18n.t("custom fields, custom objects, entities, layouts"),
    privilege: "administer",
  },
  {
    to: "/admin/taxes",
    group: "general",
    icon: "document",
    label: i18n.t("Taxes and terms"),
    keywords: i18n.t("tax rates, payment terms, VAT, GST, sales tax, exemption, due date"),
    privilege: "administer",
  },
  {
    to: "/admin/series",
    group: "records",
    icon: "list",
    label: i18n.t("Number sequences"),
    keywords: i18n.t("invoice number, number format, starting number"),
    privilege: "administer",
  },
  {
    to: "/price_book",
    group: "records",
    icon: "list",
    label: i18n.t("Price books"),
    privilege: "administer",
  },
  {
    to: "/admin/rules",
    group: "records",
    icon: "check",
    label: i18n.t("Rules"),
    keywords: i18n.t("validation, business rules"),
    privilege: "administer",
  },
  {
    to: "/admin/plugins",
    group: "records",
    icon: "box",
    label: i18n.t("Plug-ins"),
    keywords: i18n.t("plugins, extensions"),
    privilege: "administer",
  },
  {
    to: "/admin/workflows",
    group: "records",
    icon: "workflow",
    label: i18n.t("Workflows"),
    keywords: i18n.t("automation, triggers"),
    privilege: "administer",
  },
  {
    to: "/admin/pipelines",
    group: "records",
    icon: "funnel",
    label: i18n.t("Pipelines"),
    keywords: i18n.t("sales stages"),
    privilege: "administer",
  },
  {
    to: "/admin/email",
    group: "general",
    icon: "mail",
    label: i18n.t("Outgoing email"),
    keywords: `SMTP, DKIM, ${i18n.t("mail server, sender address, fax gateway")}`,
    privilege: "administer",
  },
  {
    to: "/import",
    group: "general",
    icon: "upload",
    label: i18n.t("Import"),
    privilege: "administer",
  },
  {
    to: "/admin/export",
    group: "general",
    icon: "download",
    label: i18n.t("Export all data"),
    privilege: "administer",
  },
  {
    to: "/admin/mailboxes",
    group: "system",
    icon: "mail",
    label: i18n.t("Mailboxes"),
    keywords: `IMAP, Gmail, Outlook, ${i18n.t("Your signature")}`,
  },
  {
    to: "/fleet",
    group: "system",
    icon: "map",
    label: i18n.t("Sync status"),
  },
  {
    to: "/admin/add-branch",
    group: "system",
    icon: "plus",
    label: i18n.t("Add branch"),
    privilege: "administer",
  },
  {
    to: "/admin/webhooks",
    group: "system",
    icon: "webhook",
    label: i18n.t("Webhooks"),
    privilege: "administer",
  },
  {
    to: "/admin/mirror",
    group: "system",
    icon: "chart",
    label: i18n.t("PostgreSQL mirror"),
    keywords: "ODBC, Power BI, Metabase",
    privilege: "administer",
  },
  {
    to: "/admin/phone",
    group: "system",
    icon: "phone",
    label: i18n.t("Phone lines"),
    privilege: "administer",
  },
  {
    to: "/admin/forms",
    group: "system",
    icon: "note",
    label: i18n.t("Web forms"),
    privilege: "administer",
  },
  {
    to: "/admin/refusals",
    group: "system",
    icon: "shield",
    label: i18n.t("Refused input"),
    privilege: "administer",
  },
  {
    to: "/admin/undo",
    group: "system",
    icon: "return",
    label: i18n.t("Undo changes"),
  },
  {
    to: "/admin/jobs",
    group: "system",
    icon: "clock",
    label: i18n.t("Jobs"),
  },
];
