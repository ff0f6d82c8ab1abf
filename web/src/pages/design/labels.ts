import { i18n } from "@lingui/core";
import { Problem } from "../../api/client";
import type { SchemaChange } from "../../api/design";
import { errorText } from "../../api/errorText";
import type { Kind } from "../../api/types";

export function kindLabel(kind: Kind): string {
  const labels: Record<Kind, string> = {
    text: i18n.t("Text"),
    integer: i18n.t("Whole number"),
    decimal: i18n.t("Number or currency"),
    bool: i18n.t("Checkbox"),
    date: i18n.t("Date"),
    instant: i18n.t("Date and time"),
    choice: i18n.t("Dropdown"),
    choices: i18n.t("Multi-select"),
    link: i18n.t("Lookup"),
    phone: i18n.t("Phone"),
    url: i18n.t("URL"),
    email: i18n.t("Email"),
    address: i18n.t("Address"),
    encrypted: i18n.t("Encrypted"),
    file: i18n.t("File"),
  };
  return labels[kind];
}

// propertyLabel returns the label of a property of an entity or field definition.
export function propertyLabel(property: string): string {
  const labels: Record<string, string> = {
    label: i18n.t("Label"),
    plural: i18n.t("Plural label"),
    kind: i18n.t("Type"),
    target: i18n.t("Related object"),
    required: i18n.t("Required"),
    unique: i18n.t("Unique"),
    ignore_case: i18n.t("Ignore case"),
    search: i18n.t("Searchable"),
    indexed: i18n.t("Indexed"),
    default: i18n.t("Default value"),
    options: i18n.t("Options"),
    moves: i18n.t("Allowed transitions"),
    series: i18n.t("Prefix"),
    money: i18n.t("Currency"),
    percent: i18n.t("Percentage (0 to 100)"),
    scale: i18n.t("Decimal places"),
    max: i18n.t("Maximum length"),
    aliases: i18n.t("Import aliases"),
    layout: i18n.t("Layout"),
    translations: i18n.t("Translations"),
    home: i18n.t("Sync scope"),
    scope: i18n.t("Scope"),
    parent: i18n.t("Parent"),
    title: i18n.t("Display name"),
    immutable: i18n.t("Immutable"),
    read_only: i18n.t("Read-only"),
    policy: i18n.t("Conflict policy"),
  };
  return labels[property] ?? property;
}

// describeDetail returns the text for one "property: value" detail of a schema change. It leaves out the value of a
// layout, which is JSON and which the editor already previews.
export function describeDetail(detail: string): string {
  const [property = "", ...rest] = detail.split(": ");
  if (property === "layout") return propertyLabel(property);
  const value = { true: i18n.t("Yes"), false: i18n.t("No") }[rest.join(": ")] ?? rest.join(": ");
  return `${propertyLabel(property)}: ${value.length > 200 ? `${value.slice(0, 200)}…` : value}`;
}

// scopeLabel names the scope of an entity.
export const scopeLabel = (scope: "territory" | "site" | "company"): string =>
  ({ territory: i18n.t("Territory data"), site: i18n.t("Site settings"), company: i18n.t("Company settings") })[scope];

// offlineImpact describes how a schema change affects branches that have not received it yet. It returns
// "" if there is nothing to point out.
export function offlineImpact(change: SchemaChange): string {
  const changesProperty = (...properties: string[]) =>
    change.details?.some((detail) => properties.includes(detail.split(":")[0] ?? ""));
  if (change.action === "add" && !change.field)
    return i18n.t("Offline branches receive this object when they reconnect.");
  if (change.action === "retire") {
    return i18n.t(
      "If an offline branch enters a value before it receives this change, the value is stored but hidden.",
    );
  }
  if (changesProperty("unique", "ignore_case")) {
    return i18n.t("If an offline branch enters a value that another record already has, the edit is held for review.");
  }
  if (changesProperty("options", "moves", "max") && change.action === "change") {
    return i18n.t(
      "If a branch enters a value that is no longer allowed before it receives this change, the edit is held for review.",
    );
  }
  if (changesProperty("required"))
    return i18n.t("Records that offline branches save without this value are still accepted.");
  return "";
}

export interface FormError {
  item: string; // what the error is about: an entity name, "entity.field" or ""
  property: string; // the invalid property, such as "label"; "" if the error applies to the whole definition
  text: string;
}

// toFormError maps an API error to the form field that it refers to. It rethrows other errors.
export function toFormError(error: unknown): FormError {
  if (!(error instanceof Problem)) throw error;
  const [, property = "", detail] = /^([a-z_]+): ([\s\S]*)$/.exec(error.detail) ?? [];
  return { item: error.item, property, text: detail ? errorText(error.code, detail) : error.message };
}

// toApiName derives an API name from a label.
export const toApiName = (label: string): string =>
  label
    .normalize("NFD")
    .replace(/\p{M}/gu, "")
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, "_")
    .replace(/^[_0-9]+|_+$/g, "")
    .slice(0, 63);
