import { i18n } from "@lingui/core";
import type { Power } from "../api/who";
import type { IconName } from "../shell/Icon";

// A Duty is a page of the administration.
export interface Duty {
  to: string;
  group: "people" | "records" | "machines";
  icon: IconName;
  label: string;
  about: string;
  power?: Power; // whom it is for; everybody without one
}

// duties are the pages of the administration, in their order.
export const duties = (): Duty[] => [
  {
    to: "/admin/users",
    group: "people",
    icon: "people",
    label: i18n.t("Users"),
    about: i18n.t("Invite, help to sign in, hand over when somebody leaves"),
    power: "administer",
  },
  {
    to: "/admin/roles",
    group: "people",
    icon: "shield",
    label: i18n.t("Roles"),
    about: i18n.t("Who may see, change and take away what, and why"),
    power: "administer",
  },
  {
    to: "/admin/territories",
    group: "people",
    icon: "map",
    label: i18n.t("Territories and sites"),
    about: i18n.t("Which branch holds which customers"),
    power: "administer",
  },
  {
    to: "/admin/tokens",
    group: "people",
    icon: "key",
    label: i18n.t("Programs and their tokens"),
    about: i18n.t("Web shop, ERP: what they may do, and how to stop them"),
    power: "administer",
  },
  {
    to: "/admin/audit",
    group: "people",
    icon: "search",
    label: i18n.t("Who saw and did what"),
    about: i18n.t("On record, and proved to be whole"),
    power: "audit",
  },
  {
    to: "/admin/emergencies",
    group: "people",
    icon: "lifebuoy",
    label: i18n.t("Emergencies"),
    about: i18n.t("A role for an hour, and who sees unusually much"),
  },
  {
    to: "/admin/privacy",
    group: "people",
    icon: "person",
    label: i18n.t("Privacy"),
    about: i18n.t("What is known of a person, and how to forget it"),
    power: "erase",
  },
  {
    to: "/admin/entities",
    group: "records",
    icon: "list",
    label: i18n.t("Kinds of records"),
    about: i18n.t("Fields, choices, numbers, layouts and names"),
    power: "administer",
  },
  {
    to: "/admin/series",
    group: "records",
    icon: "list",
    label: i18n.t("Number series"),
    about: i18n.t("How orders, invoices and other records are numbered"),
    power: "administer",
  },
  {
    to: "/admin/rules",
    group: "records",
    icon: "check",
    label: i18n.t("Business rules"),
    about: i18n.t("What records have to fulfil"),
    power: "administer",
  },
  {
    to: "/admin/pipelines",
    group: "records",
    icon: "funnel",
    label: i18n.t("Ways of a sale"),
    about: i18n.t("Steps from the first word to the order, with their chances"),
    power: "administer",
  },
  {
    to: "/fleet",
    group: "machines",
    icon: "map",
    label: i18n.t("Branches and lines"),
    about: i18n.t("Every node, and how it is"),
  },
];
