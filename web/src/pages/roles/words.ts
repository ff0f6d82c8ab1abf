import { i18n } from "@lingui/core";
import type { Action, Level } from "../../api/rights";

export function levelLabel(level: Level): string {
  switch (level) {
    case "none":
      return i18n.t("none");
    case "own":
      return i18n.t("own");
    case "team":
      return i18n.t("team’s");
    case "territory":
      return i18n.t("branch’s");
    case "all":
      return i18n.t("all");
  }
}

export function actionLabel(action: Action): string {
  switch (action) {
    case "read":
      return i18n.t("see");
    case "create":
      return i18n.t("create");
    case "edit":
      return i18n.t("edit");
    case "delete":
      return i18n.t("delete");
    case "export":
      return i18n.t("export");
    case "reveal":
      return i18n.t("reveal");
  }
}

// aboutRole says what the roles are for that a company begins with.
export function aboutRole(role: string): string {
  switch (role) {
    case "admin":
      return i18n.t("May everything");
    case "manager":
      return i18n.t("Leads a branch, approves emergencies");
    case "sales":
      return i18n.t("Customers, offers and orders");
    case "service":
      return i18n.t("Cases and returns");
    case "billing":
      return i18n.t("Invoices and payments");
    case "shipping":
      return i18n.t("What goes where, without prices");
    case "auditor":
      return i18n.t("Sees everything, changes nothing");
    case "data_protection":
      return i18n.t("Answers and forgets people");
    case "customer":
      return i18n.t("Customers who serve themselves");
    case "unassigned":
      return i18n.t("Who has no other role");
    default:
      return i18n.t("Your own");
  }
}
