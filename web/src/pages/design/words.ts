import { i18n } from "@lingui/core";
import { Problem } from "../../api/client";
import type { Change } from "../../api/design";
import type { Kind } from "../../api/types";

export function kindLabel(kind: Kind): string {
  const labels: Record<Kind, string> = {
    text: i18n.t("Text"),
    integer: i18n.t("Whole number"),
    decimal: i18n.t("Number or amount"),
    bool: i18n.t("Yes or no"),
    date: i18n.t("Date"),
    instant: i18n.t("Date and time"),
    choice: i18n.t("One of a list"),
    choices: i18n.t("Several of a list"),
    link: i18n.t("Link to a record"),
    phone: i18n.t("Telephone number"),
    url: i18n.t("Web address"),
    email: i18n.t("E-mail address"),
    address: i18n.t("Address"),
    sealed: i18n.t("Secret number"),
    file: i18n.t("File"),
  };
  return labels[kind];
}

// memberLabel is what a part of a definition is called.
export function memberLabel(member: string): string {
  const labels: Record<string, string> = {
    label: i18n.t("Name"),
    plural: i18n.t("Name of many"),
    kind: i18n.t("Kind"),
    target: i18n.t("Leads to"),
    required: i18n.t("Must be filled in"),
    unique: i18n.t("No two records have the same"),
    search: i18n.t("Found by the search"),
    indexed: i18n.t("Often filtered or sorted by"),
    default: i18n.t("Filled in at first"),
    options: i18n.t("Choices"),
    moves: i18n.t("Allowed steps"),
    series: i18n.t("Numbers begin with"),
    money: i18n.t("With a currency"),
    scale: i18n.t("Decimals"),
    max: i18n.t("Longest text"),
    aliases: i18n.t("Also called, in files"),
    layout: i18n.t("Layout"),
    translations: i18n.t("Other languages"),
    home: i18n.t("Held by"),
    parent: i18n.t("Belongs to"),
    title: i18n.t("Shown as"),
    immutable: i18n.t("Never changes"),
    read_only: i18n.t("Not typed in"),
    policy: i18n.t("When two change it"),
  };
  return labels[member] ?? member;
}

// awayOf says what happens to edits of branches that have not heard of a change yet; "" if nothing does.
export function awayOf(change: Change): string {
  const touches = (...members: string[]) => change.what?.some((w) => members.includes(w.split(":")[0] ?? ""));
  if (change.action === "add" && !change.field) return i18n.t("A branch that is away has it once its line is back.");
  if (change.action === "retire") {
    return i18n.t("What a branch that is away still enters is kept with the record, out of sight.");
  }
  if (touches("unique")) {
    return i18n.t("What a branch that is away enters comes in, unless another record has the value: then it waits.");
  }
  if (touches("options", "moves", "max") && change.action === "change") {
    return i18n.t(
      "A value that a branch enters before it knows, and that is not allowed any more, waits for a decision.",
    );
  }
  if (touches("required")) return i18n.t("What a branch that is away enters without it comes in as it is.");
  return "";
}

export interface Fault {
  item: string; // entity, entity.field or ""
  member: string; // part of the definition; "" if it is about all
  text: string;
}

// faultOf finds the place in a form that the node's refusal is about.
export function faultOf(error: unknown): Fault {
  if (!(error instanceof Problem)) throw error;
  const [, member = "", text = error.message] = /^([a-z_]+): ([\s\S]*)$/.exec(error.detail) ?? [];
  return { item: error.item, member, text };
}

// nameOf makes of what people call a thing the name that programs and files know it by.
export const nameOf = (label: string): string =>
  label
    .normalize("NFD")
    .replace(/\p{M}/gu, "")
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, "_")
    .replace(/^[_0-9]+|_+$/g, "")
    .slice(0, 63);
