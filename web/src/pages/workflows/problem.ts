import { i18n } from "@lingui/core";
import type { Problem } from "../../api/client";
import type { Entity } from "../../api/types";
import type { Step } from "../../api/workflows";

// describeProblem names the input that a validation error concerns. target is the entity
// whose fields the step sets.
export function describeProblem({ item, text }: Problem, step?: Step, target?: Entity): string {
  const property = item.split(".").at(-1) ?? "";
  const recipients: Record<string, string> = { assign: i18n.t("New owner"), approval: i18n.t("Approvers") };
  const labels: Record<string, string> = {
    entity: i18n.t("Object"),
    condition: i18n.t("Condition"),
    field: i18n.t("Date field"),
    cron: i18n.t("Repeat"),
    set: i18n.t("Fields"),
    to: recipients[step?.type ?? ""] ?? i18n.t("Recipients"),
    subject: i18n.t("Subject"),
    body: i18n.t("Message"),
    template: i18n.t("Template"),
    from: i18n.t("Sender"),
    reply_to: i18n.t("Reply to"),
    webhook: i18n.t("Webhook"),
    plugin: i18n.t("Action"),
  };
  const label = item.includes(".set.") ? target?.fields.find((f) => f.name === property)?.label : labels[property];
  return [label, text].filter(Boolean).join(": ");
}
