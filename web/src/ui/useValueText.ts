import { i18n } from "@lingui/core";
import { useEntity, useItem } from "../api/hooks";
import type { Field } from "../api/types";
import { titleOf } from "./title";
import { textOf } from "./Value";

// useValueText is like textOf for a value in an edit, where a link is only an ID. It fetches the linked
// record's title. A record without one, such as a line, is shown by its entity.
export function useValueText(field: Field, value: unknown): string {
  const id = field.kind === "link" && typeof value === "string" ? value : "";
  const entity = useEntity(field.target ?? "");
  const linked = useItem(field.target ?? "", id);
  if (id === "") return textOf(field, value);
  if (linked.error) return i18n.t("Not available");
  return entity && linked.data ? titleOf(entity, linked.data) || entity.label : "…";
}
