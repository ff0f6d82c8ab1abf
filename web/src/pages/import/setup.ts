import { i18n } from "@lingui/core";
import type { Column, Finding, Spec } from "../../api/imports";
import type { Entity, Field, Schema } from "../../api/types";

// A Setup is what somebody has said of a file. What is empty is as the node has found it.
export interface Setup {
  columns: Record<string, string>; // by header where the column goes; "" leaves it out
  constants: { path: string; value: string }[];
  values: { header: string; cell: string; value: string }[]; // what stands for a cell, wherever it is
  apart: string[]; // columns that tell the records apart
  create: boolean; // records that rows link to, where they are missing
  doubles: boolean; // customers that are there already are left out
  mode: string;
  currency: string;
  dates: string;
  decimals: string;
  encoding: string;
}

export const fresh: Setup = {
  columns: {},
  constants: [],
  values: [],
  apart: [],
  create: false,
  doubles: false,
  mode: "",
  currency: "",
  dates: "",
  decimals: "",
  encoding: "",
};

const headOf = (path: string) => path.split(/[.+?]/)[0] ?? "";

// pathOf is where a column goes.
export const pathOf = (setup: Setup, column: Column): string =>
  setup.columns[column.header] ?? column.paths?.find((p) => p !== "") ?? "";

// specOf says the same to the node.
export function specOf(entity: Entity, setup: Setup, found: Finding): Spec {
  const goes = found.columns.map((c) => [c.header, pathOf(setup, c)] as const);
  const map = Object.entries(setup.columns).map(([header, path]) => `${header}=${path}`);
  const [only = ""] = setup.apart;
  const own = entity.fields.find((f) => f.unique && f.name === goes.find(([h]) => h === only)?.[1]);
  const links = goes.map(([, path]) => headOf(path)).filter((n) => fieldOf(entity, n)?.kind === "link");
  return {
    entity: entity.name,
    map,
    map_value: setup.values.map((v) => `${v.header}:${v.cell}=${v.value}`),
    set: setup.constants.filter((c) => c.path && c.value.trim()).map((c) => `${c.path}=${c.value.trim()}`),
    ignore_unmapped: true,
    key: setup.apart.length === 1 && own ? own.name : "",
    key_from: setup.apart.length > 0 && !(setup.apart.length === 1 && own) ? setup.apart : [],
    create_links: setup.create ? [...new Set(links)] : [],
    skip_doubles: setup.doubles,
    mode: setup.mode,
    currency: setup.currency,
    dates: setup.dates || found.dates,
    decimals: setup.decimals || found.decimals,
    encoding: setup.encoding || found.encoding,
    zone: Intl.DateTimeFormat().resolvedOptions().timeZone,
  };
}

const fieldOf = (entity: Entity, name: string) => entity.fields.find((f) => f.name === name);

export interface Target {
  value: string; // path
  label: string;
  field: Field;
}

const parts = () => ({
  street: i18n.t("Street"),
  postal_code: i18n.t("Postal code"),
  city: i18n.t("City"),
  state: i18n.t("State"),
  country: i18n.t("Country"),
});

// targetsOf are the places where a column can go. A link is found by what names or marks its record.
export function targetsOf(schema: Schema, entity: Entity): Target[] {
  const some = entity.fields.filter((f) => !f.retired && !f.read_only);
  const first = fieldOf(entity, "first_name");
  const last = fieldOf(entity, "last_name");
  const whole =
    first && last
      ? [{ value: "first_name+last_name", label: `${first.label} + ${last.label}`, field: { ...last, label: "" } }]
      : [];
  return [...whole, ...some.flatMap((field) => targets(schema, field))];
}

function targets(schema: Schema, field: Field): Target[] {
  if (field.kind === "address") {
    return Object.entries(parts()).map(([part, label]) => ({
      value: `${field.name}.${part}`,
      label: `${field.label}: ${label}`,
      field,
    }));
  }
  const to = field.kind === "link" && schema.entities.find((e) => e.name === field.target);
  if (!to) return [{ value: field.name, label: field.label, field }];
  const by = to.fields.filter((f) => !f.retired && f.kind !== "link" && (f.unique || to.title.includes(f.name)));
  return by.map((f) => ({ value: `${field.name}.${f.name}`, label: `${field.label}: ${f.label}`, field }));
}

// twice returns the columns that give a value which another one before them gives.
export function twice(setup: Setup, columns: Column[]): string[] {
  const seen = new Set<string>();
  return columns
    .filter((c) => {
      const path = pathOf(setup, c);
      if (path === "" || path.endsWith("?") || path.endsWith(".street")) return false;
      const double = seen.has(path);
      seen.add(path);
      return double;
    })
    .map((c) => c.header);
}

// plain leaves out of what the node says how the command line would do it, and where people see it.
export const plain = (message: string) =>
  message
    .replace(/^left out: /, "")
    .replace(/ \(tradepost [^)]*\)/g, "")
    .replace(/column \d+ \((.*?)\): /g, "$1: ")
    .split("; ")
    .map((part) => part.replace(/(^|[,:] )[^,:]*(--[a-z]|`tradepost).*$/, ""))
    .filter(Boolean)
    .join("; ");

// lacking are the fields that a new record needs and that nothing fills.
export function lacking(entity: Entity, setup: Setup, columns: Column[]): Field[] {
  const filled = new Set(
    [...columns.map((c) => pathOf(setup, c)), ...setup.constants.map((c) => c.path)].flatMap((p) => [
      headOf(p),
      p.split("+")[1] ?? "",
    ]),
  );
  return entity.fields.filter(
    (f) => f.required && !f.retired && !f.read_only && !f.series && f.default === undefined && !filled.has(f.name),
  );
}

const drafts = "tradepost.import.";
const habits = "tradepost.imports";

// Drafts are kept until the file is imported, and what was said of a file for the next like it.
export function draftOf(id: number): { entity: string; setup: Setup } | undefined {
  const text = localStorage.getItem(drafts + id);
  return text ? JSON.parse(text) : undefined;
}

export const keepDraft = (id: number, entity: string, setup: Setup) =>
  localStorage.setItem(drafts + id, JSON.stringify({ entity, setup }));

type Habit = [key: string, setup: Setup];

const habitKey = (entity: string, columns: Column[]) => [entity, ...columns.map((c) => c.header)].join("\n");
const allHabits = (): Habit[] => JSON.parse(localStorage.getItem(habits) ?? "[]");

export const habitOf = (entity: string, columns: Column[]): Setup | undefined =>
  allHabits().find(([key]) => key === habitKey(entity, columns))?.[1];

// settle keeps how a file was read when it is imported. Its drafts are not needed any more.
export function settle(id: number, entity: string, columns: Column[], setup: Setup) {
  const key = habitKey(entity, columns);
  const others = allHabits().filter(([k]) => k !== key);
  localStorage.setItem(habits, JSON.stringify([[key, setup], ...others].slice(0, 30)));
  localStorage.removeItem(drafts + id);
}
