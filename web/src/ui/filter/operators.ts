import { i18n } from "@lingui/core";
import type { Field } from "../../api/types";
import type { Operator } from "./filter";

export function operatorLabels(field?: Field): Record<Operator, string> {
  const isTemporal = field?.kind === "date" || field?.kind === "instant";
  return {
    "==": i18n.t("is"),
    "!=": i18n.t("is not"),
    "<": isTemporal ? i18n.t("is before") : i18n.t("is less than"),
    "<=": isTemporal ? i18n.t("is on or before") : i18n.t("is at most"),
    ">": isTemporal ? i18n.t("is after") : i18n.t("is greater than"),
    ">=": isTemporal ? i18n.t("is on or after") : i18n.t("is at least"),
    contains: i18n.t("contains"),
    lacks: i18n.t("does not contain"),
    startsWith: i18n.t("starts with"),
    endsWith: i18n.t("ends with"),
    in: i18n.t("is any of"),
    "not in": i18n.t("is none of"),
    has: i18n.t("includes"),
    "has not": i18n.t("does not include"),
    yes: i18n.t("is checked"),
    no: i18n.t("is not checked"),
    empty: i18n.t("is empty"),
    filled: i18n.t("is not empty"),
    exists: i18n.t("at least one"),
    "not exists": i18n.t("none"),
    member: i18n.t("is"),
    "not member": i18n.t("is not"),
  };
}
