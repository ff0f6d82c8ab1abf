import { i18n } from "@lingui/core";
import { Problem } from "../../api/client";
import type { Entity, Field } from "../../api/types";
import { fault, type Typed } from "../../ui/entry";

export type Faults = Record<string, string>; // by field; "" is of no single field

export function faultsOf(fields: Field[], typed: Record<string, Typed>): Faults {
  const found = fields.map((f) => [f.name, f.name in typed ? fault(f, typed[f.name] ?? null) : ""]);
  return Object.fromEntries(found.filter(([, wrong]) => wrong));
}

// faultsBy places what the node says at the field that it is about.
export function faultsBy(entity: Entity, error: unknown): Faults {
  if (!(error instanceof Problem)) return { "": String(error) };
  if (error.status === 401) {
    return { "": i18n.t("You were signed out. What you have typed is kept: load the page again and sign in.") };
  }
  if (error.code === "unreachable") {
    return { "": i18n.t("The node does not answer. What you have typed is kept: try again in a moment.") };
  }
  const [said = "", ...rest] = error.detail.split(": ");
  for (const name of [error.item.split(".").at(-1), said]) {
    if (entity.fields.some((f) => f.name === name)) {
      return { [name as string]: name === said && rest.length ? rest.join(": ") : error.detail };
    }
  }
  return { "": error.message };
}
