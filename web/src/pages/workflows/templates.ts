import { i18n } from "@lingui/core";
import type { Definition } from "../../api/workflows";

// newWorkflow is the path segment of the editor for a new workflow. No workflow's name has an underscore.
export const newWorkflow = "_new";

// localizeTemplate translates the label of a built-in template.
export function localizeTemplate(template: Definition): Definition {
  const labels: Record<string, string> = {
    "assign-new-leads": i18n.t("Assign new leads"),
    "follow-up-quiet-deal": i18n.t("Follow up on a quiet deal"),
    "escalate-case": i18n.t("Escalate a case before its SLA"),
    "remind-overdue-invoice": i18n.t("Send an overdue invoice reminder"),
    "ask-for-feedback": i18n.t("Ask for feedback after a case"),
  };
  return { ...template, label: labels[template.name] ?? template.label };
}
