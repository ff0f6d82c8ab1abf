import { i18n } from "@lingui/core";

// ruleKinds returns the rule types with their labels and whether each requires a field.
export const ruleKinds = () => [
  { value: "validation", label: i18n.t("Validation"), field: false },
  { value: "required", label: i18n.t("Require a field when…"), field: true },
  { value: "move", label: i18n.t("Allow a field to change only when…"), field: true },
  { value: "default", label: i18n.t("Default value"), field: true },
  { value: "computed", label: i18n.t("Calculated value"), field: true },
];
