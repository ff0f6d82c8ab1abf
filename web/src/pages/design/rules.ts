import { i18n } from "@lingui/core";

// ruleKinds are the ways in which a rule works, as people say them.
export const ruleKinds = () => [
  { value: "validation", label: i18n.t("This must hold"), field: false },
  { value: "required", label: i18n.t("A field must be filled in when…"), field: true },
  { value: "move", label: i18n.t("A field may only change when…"), field: true },
  { value: "default", label: i18n.t("A new record begins with this value"), field: true },
  { value: "computed", label: i18n.t("A field always has this value"), field: true },
];
