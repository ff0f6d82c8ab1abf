import { i18n } from "@lingui/core";
import type { AccessLevel, Action } from "../../api/permissions";

export function levelLabel(level: AccessLevel): string {
  switch (level) {
    case "none":
      return i18n.t("None");
    case "own":
      return i18n.t("Own");
    case "team":
      return i18n.t("Team");
    case "territory":
      return i18n.t("Territory");
    case "all":
      return i18n.t("All");
  }
}

export function actionLabel(action: Action): string {
  switch (action) {
    case "read":
      return i18n.t("Read");
    case "create":
      return i18n.t("Create");
    case "edit":
      return i18n.t("Edit");
    case "delete":
      return i18n.t("Delete");
    case "export":
      return i18n.t("Export");
    case "reveal":
      return i18n.t("Reveal");
    case "import":
      return i18n.t("Import");
  }
}

// roleDescription describes a default role. Any other role is described as custom.
export function roleDescription(role: string): string {
  switch (role) {
    case "admin":
      return i18n.t("Full access");
    case "manager":
      return i18n.t("Manages a branch and approves break-glass access");
    case "sales":
      return i18n.t("Customers, quotes, and orders");
    case "service":
      return i18n.t("Cases and returns");
    case "billing":
      return i18n.t("Invoices and payments");
    case "shipping":
      return i18n.t("Ships orders; cannot see prices");
    case "auditor":
      return i18n.t("Read-only access to everything");
    case "data_protection":
      return i18n.t("Handles privacy requests");
    case "customer":
      return i18n.t("Self-service customers");
    default:
      return i18n.t("Custom role");
  }
}

// roleLabel translates the name of a default role.
export const roleLabel = (role: string): string =>
  ({
    admin: i18n.t("Administrator"),
    manager: i18n.t("Manager"),
    sales: i18n.t("Sales"),
    service: i18n.t("Service"),
    billing: i18n.t("Billing"),
    shipping: i18n.t("Shipping"),
    auditor: i18n.t("Auditor"),
    data_protection: i18n.t("Data protection"),
  })[role] ?? role;
