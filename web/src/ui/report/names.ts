import { i18n } from "@lingui/core";

// Built-in reports and dashboards are stored with English names, which must match
// crm/catalog/dashboards.go. They are translated for display; a user's copy keeps its own name.
const builtinNames = (): Record<string, string> => ({
  Sales: i18n.t("Sales"),
  Service: i18n.t("Service"),
  Shipping: i18n.t("Shipping"),
  Marketing: i18n.t("Marketing"),
  Management: i18n.t("Management"),
  "Open opportunities": i18n.t("Open opportunities"),
  "Won this month": i18n.t("Won this month"),
  "Closing in the next 30 days": i18n.t("Closing in the next 30 days"),
  "Overdue opportunities": i18n.t("Overdue opportunities"),
  "Opportunities by stage": i18n.t("Opportunities by stage"),
  "Won by month": i18n.t("Won by month"),
  "Forecast by month": i18n.t("Forecast by month"),
  "Won by industry": i18n.t("Won by industry"),
  "Open cases": i18n.t("Open cases"),
  "Overdue cases": i18n.t("Overdue cases"),
  "New cases this week": i18n.t("New cases this week"),
  "First response time (hours)": i18n.t("First response time (hours)"),
  "Open cases by priority": i18n.t("Open cases by priority"),
  "Satisfaction by month": i18n.t("Satisfaction by month"),
  "Cases by status and priority": i18n.t("Cases by status and priority"),
  "Cases by type": i18n.t("Cases by type"),
  "Orders to ship": i18n.t("Orders to ship"),
  "Late orders": i18n.t("Late orders"),
  "Shipments in transit": i18n.t("Shipments in transit"),
  "Shipped this month": i18n.t("Shipped this month"),
  "Shipments by carrier": i18n.t("Shipments by carrier"),
  "Shipments by month": i18n.t("Shipments by month"),
  "Orders by country": i18n.t("Orders by country"),
  "New leads this month": i18n.t("New leads this month"),
  "Converted this month": i18n.t("Converted this month"),
  "Uncontacted leads": i18n.t("Uncontacted leads"),
  "New accounts this month": i18n.t("New accounts this month"),
  "Leads by source": i18n.t("Leads by source"),
  "Leads by status": i18n.t("Leads by status"),
  "Leads by month": i18n.t("Leads by month"),
  "Opportunities by source": i18n.t("Opportunities by source"),
  "Revenue this month": i18n.t("Revenue this month"),
  "Revenue this year": i18n.t("Revenue this year"),
  Receivables: i18n.t("Receivables"),
  "Overdue receivables": i18n.t("Overdue receivables"),
  "Revenue by month": i18n.t("Revenue by month"),
  "Revenue by territory": i18n.t("Revenue by territory"),
  "Revenue by industry": i18n.t("Revenue by industry"),
});

// displayName returns the name to show for a report or dashboard.
export const displayName = ({ name, owner }: { name: string; owner?: string }): string =>
  owner === "cluster" ? (builtinNames()[name] ?? name) : name;
