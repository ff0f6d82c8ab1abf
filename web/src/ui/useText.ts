import { i18n } from "@lingui/core";
import { useEntity, useItem } from "../api/hooks";
import type { Field } from "../api/types";
import { titleOf } from "./title";
import { textOf } from "./Value";

// useText is textOf for the value of an edit, which has of a linked record the id only.
export function useText(field: Field, value: unknown): string {
  const id = field.kind === "link" && typeof value === "string" ? value : "";
  const entity = useEntity(field.target ?? "");
  const linked = useItem(field.target ?? "", id);
  if (id === "") return textOf(field, value);
  if (linked.error) return i18n.t("not held here");
  return entity && linked.data ? titleOf(entity, linked.data) : "…";
}
