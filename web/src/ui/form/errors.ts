import { i18n } from "@lingui/core";
import { Problem } from "../../api/client";
import { errorText } from "../../api/errorText";
import type { Entity, Field } from "../../api/types";
import { type InputValue, validateInput } from "../inputValue";

export type FieldErrors = Record<string, string>; // by field name; "" holds an error for the whole form

export function validateFields(fields: Field[], typed: Record<string, InputValue>): FieldErrors {
  const messages = fields.map((f) => [f.name, f.name in typed ? validateInput(f, typed[f.name] ?? null) : ""]);
  return Object.fromEntries(messages.filter(([, message]) => message));
}

// serverErrors maps a failed request to the field that the error refers to, or to the whole form.
export function serverErrors(entity: Entity, error: unknown): FieldErrors {
  if (!(error instanceof Problem)) return { "": String(error) };
  if (error.status === 401) {
    return { "": i18n.t("You have been signed out. Your draft has been kept. Reload the page and sign in again.") };
  }
  if (error.code === "unreachable") {
    return { "": i18n.t("The server is not responding. Your draft has been kept. Try again in a moment.") };
  }
  const [prefix = "", ...rest] = error.detail.split(": ");
  for (const name of [error.item.split(".").at(-1), prefix]) {
    if (entity.fields.some((f) => f.name === name)) {
      return { [name as string]: name === prefix && rest.length ? errorText(error.code, rest.join(": ")) : error.text };
    }
  }
  return { "": error.message };
}
