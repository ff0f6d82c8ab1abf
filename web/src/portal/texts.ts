import { i18n } from "@lingui/core";
import type { Api } from "../api/types";

interface Money {
  amount: string;
  currency?: string;
}

// moneyOf reads an amount, which is a plain number where no currency is known.
export const moneyOf = (value: unknown): Money =>
  value && typeof value === "object" ? (value as Money) : { amount: String(value ?? "") };

// money writes an amount as the reader's language does.
export function money(value: unknown): string {
  const { amount, currency } = moneyOf(value);
  if (amount === "") return "";
  const style = currency ? { style: "currency" as const, currency } : { minimumFractionDigits: 2 };
  return new Intl.NumberFormat(i18n.locale, style).format(Number(amount));
}

export const number = (value: unknown): string =>
  value === undefined || value === null ? "" : new Intl.NumberFormat(i18n.locale).format(Number(value));

// day writes a date, or the day of an instant.
export function day(value: unknown): string {
  if (typeof value !== "string") return "";
  const plain = value.length === 10;
  return new Intl.DateTimeFormat(i18n.locale, { dateStyle: "medium", ...(plain ? { timeZone: "UTC" } : {}) }).format(
    new Date(value),
  );
}

export const minute = (value: unknown): string =>
  typeof value === "string"
    ? new Intl.DateTimeFormat(i18n.locale, { dateStyle: "medium", timeStyle: "short" }).format(new Date(value))
    : "";

export type Address = Api["CrmPostalAddress"];

export const lines = (value: unknown): string => {
  const a = (value ?? {}) as Address;
  return [a.street, [a.postal_code, a.city].filter(Boolean).join(" "), a.state, a.country].filter(Boolean).join(", ");
};

// state says how far something has come.
export function state(of: "order" | "parcel" | "invoice" | "case", value: unknown): string {
  const texts: Record<string, string> = {
    "order/open": i18n.t("Received"),
    "order/confirmed": i18n.t("Confirmed"),
    "order/on_hold": i18n.t("On hold"),
    "order/shipped": i18n.t("On its way"),
    "order/delivered": i18n.t("Delivered"),
    "order/invoiced": i18n.t("Done"),
    "order/cancelled": i18n.t("Cancelled"),
    "parcel/draft": i18n.t("Being packed"),
    "parcel/ready": i18n.t("Ready to leave"),
    "parcel/in_transit": i18n.t("On its way"),
    "parcel/delivered": i18n.t("Delivered"),
    "parcel/failed": i18n.t("Could not be delivered"),
    "parcel/cancelled": i18n.t("Cancelled"),
    "invoice/open": i18n.t("To pay"),
    "invoice/partly_paid": i18n.t("Partly paid"),
    "invoice/settled": i18n.t("Paid"),
    "invoice/void": i18n.t("Not valid any more"),
    "case/new": i18n.t("We have received it"),
    "case/assigned": i18n.t("We are working on it"),
    "case/pending": i18n.t("We are waiting for your answer"),
    "case/closed": i18n.t("Closed"),
    "case/rejected": i18n.t("Closed"),
    "case/duplicate": i18n.t("Closed"),
  };
  return texts[`${of}/${value}`] ?? "";
}
