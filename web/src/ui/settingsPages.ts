import { i18n } from "@lingui/core";
import type { Privilege } from "../api/currentUser";
import type { IconName } from "./Icon";

// A SettingsPage describes one page under Settings.
interface SettingsPage {
  to: string;
  group: "general" | "people" | "records" | "system";
  icon: IconName;
  label: string;
  description: string;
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
    description: i18n.t("Set your company’s name, logo, and regional settings"),
    keywords: i18n.t("logo, country, currency, time zone, language, organization"),
    privilege: "administer",
  },
  {
    to: "/admin/rates",
    group: "general",
    icon: "coin",
    label: i18n.t("Exchange rates"),
    description: i18n.t("Convert prices and totals between currencies"),
    privilege: "administer",
  },
  {
    to: "/admin/users",
    group: "people",
    icon: "people",
    label: i18n.t("Users"),
    description: i18n.t("Invite users, reset credentials, and reassign records"),
    keywords: i18n.t("people, team members, invite, reset password"),
    privilege: "administer",
  },
  {
    to: "/team",
    group: "people",
    icon: "people",
    label: i18n.t("Teams"),
    description: i18n.t("Group users who work on each other’s records"),
    privilege: "administer",
  },
  {
    to: "/admin/roles",
    group: "people",
    icon: "shield",
    label: i18n.t("Roles and permissions"),
    description: i18n.t("Control who can view, edit, and export records"),
    privilege: "administer",
  },
  {
    to: "/admin/territories",
    group: "people",
    icon: "map",
    label: i18n.t("Territories"),
    description: i18n.t("Assign customer territories to branches"),
    keywords: i18n.t("sites, branches, regions"),
    privilege: "administer",
  },
  {
    to: "/admin/tokens",
    group: "people",
    icon: "key",
    label: i18n.t("API keys"),
    description: i18n.t("Manage access for integrations such as a web store or ERP"),
    keywords: i18n.t("tokens, service accounts, integrations"),
    privilege: "administer",
  },
  {
    to: "/admin/audit",
    group: "people",
    icon: "search",
    label: i18n.t("Audit log"),
    description: i18n.t("See who viewed or changed data, and verify the log"),
    privilege: "audit",
  },
  {
    to: "/admin/break-glass",
    group: "people",
    icon: "lifebuoy",
    label: i18n.t("Break-glass access"),
    description: i18n.t("Request a temporary role and review access anomalies"),
    keywords: i18n.t("emergency access"),
  },
  {
    to: "/admin/privacy",
    group: "people",
    icon: "person",
    label: i18n.t("Privacy"),
    description: i18n.t("Export or erase personal data"),
    keywords: i18n.t("GDPR, personal data, erasure, retention"),
    privilege: "erase",
  },
  {
    to: "/admin/entities",
    group: "records",
    icon: "list",
    label: i18n.t("Objects"),
    description: i18n.t("Customize fields, options, numbering, layouts, and labels"),
    keywords: i18n.t("custom fields, custom objects, entities, layouts"),
    privilege: "administer",
  },
  {
    to: "/admin/taxes",
    group: "general",
    icon: "document",
    label: i18n.t("Taxes and terms"),
    description: i18n.t("Set your tax rates, and when invoices are due"),
    keywords: i18n.t("tax rates, payment terms, VAT, GST, sales tax, exemption, due date"),
    privilege: "administer",
  },
  {
    to: "/admin/series",
    group: "records",
    icon: "list",
    label: i18n.t("Number sequences"),
    description: i18n.t("Set how orders, invoices, and other records are numbered"),
    keywords: i18n.t("invoice number, number format, starting number"),
    privilege: "administer",
  },
  {
    to: "/price_book",
    group: "records",
    icon: "list",
    label: i18n.t("Price books"),
    description: i18n.t("Name the price lists for groups of customers"),
    privilege: "administer",
  },
  {
    to: "/admin/rules",
    group: "records",
    icon: "check",
    label: i18n.t("Rules"),
    description: i18n.t("Define validation rules for records"),
    keywords: i18n.t("validation, business rules"),
    privilege: "administer",
  },
  {
    to: "/admin/plugins",
    group: "records",
    icon: "box",
    label: i18n.t("Plug-ins"),
    description: i18n.t("Add your own logic, actions, and panels"),
    keywords: i18n.t("plugins, extensions"),
    privilege: "administer",
  },
  {
    to: "/admin/workflows",
    group: "records",
    icon: "workflow",
    label: i18n.t("Workflows"),
    description: i18n.t("Automate assignments, reminders, and approvals"),
    keywords: i18n.t("automation, triggers"),
    privilege: "administer",
  },
  {
    to: "/admin/pipelines",
    group: "records",
    icon: "funnel",
    label: i18n.t("Pipelines"),
    description: i18n.t("Define sales stages and their probabilities"),
    keywords: i18n.t("sales stages"),
    privilege: "administer",
  },
  {
    to: "/admin/email",
    group: "general",
    icon: "mail",
    label: i18n.t("Outgoing email"),
    description: i18n.t("Set the mail server that sends invitations and invoices"),
    keywords: `SMTP, DKIM, ${i18n.t("mail server, sender address, fax gateway")}`,
    privilege: "administer",
  },
  {
    to: "/import",
    group: "general",
    icon: "upload",
    label: i18n.t("Import"),
    description: i18n.t("Move in from Salesforce, HubSpot, Pipedrive, Dynamics 365, or a spreadsheet"),
    privilege: "administer",
  },
  {
    to: "/admin/export",
    group: "general",
    icon: "download",
    label: i18n.t("Export all data"),
    description: i18n.t("Download records, history, settings, and files"),
    privilege: "administer",
  },
  {
    to: "/admin/mailboxes",
    group: "system",
    icon: "mail",
    label: i18n.t("Mailboxes"),
    description: i18n.t("Connect email accounts and edit your signature"),
    keywords: `IMAP, Gmail, Outlook, ${i18n.t("Your signature")}`,
  },
  {
    to: "/fleet",
    group: "system",
    icon: "map",
    label: i18n.t("Sync status"),
    description: i18n.t("Monitor the health of all nodes"),
  },
  {
    to: "/admin/webhooks",
    group: "system",
    icon: "webhook",
    label: i18n.t("Webhooks"),
    description: i18n.t("Notify other systems when records change"),
    privilege: "administer",
  },
  {
    to: "/admin/mirror",
    group: "system",
    icon: "chart",
    label: i18n.t("PostgreSQL mirror"),
    description: i18n.t("Keep a copy of the records for SQL and BI tools"),
    keywords: "ODBC, Power BI, Metabase",
    privilege: "administer",
  },
  {
    to: "/admin/phone",
    group: "system",
    icon: "phone",
    label: i18n.t("Phone lines"),
    description: i18n.t("Connect a phone system to identify callers and log calls"),
    privilege: "administer",
  },
  {
    to: "/admin/forms",
    group: "system",
    icon: "note",
    label: i18n.t("Web forms"),
    description: i18n.t("Collect leads and cases on your website"),
    privilege: "administer",
  },
  {
    to: "/admin/refusals",
    group: "system",
    icon: "shield",
    label: i18n.t("Refused input"),
    description: i18n.t("See the emails, call events, and form submissions that were refused"),
    privilege: "administer",
  },
  {
    to: "/admin/undo",
    group: "system",
    icon: "return",
    label: i18n.t("Undo changes"),
    description: i18n.t("Revert what a user or API key changed in a period"),
  },
  {
    to: "/admin/jobs",
    group: "system",
    icon: "clock",
    label: i18n.t("Jobs"),
    description: i18n.t("Monitor, retry, and cancel background jobs"),
  },
];
