import { i18n } from "@lingui/core";
import type { Step } from "../../api/workflows";
import type { IconName } from "../../ui/Icon";

// stepTypes returns the types of steps in menu order.
export const stepTypes = (): Record<Step["type"], { label: string; icon: IconName; color: string }> => ({
  update: { label: i18n.t("Update the record"), icon: "edit", color: "blue" },
  create: { label: i18n.t("Create another record"), icon: "plus", color: "blue" },
  assign: { label: i18n.t("Assign an owner"), icon: "person", color: "blue" },
  notify: { label: i18n.t("Notify users"), icon: "bell", color: "teal" },
  email: { label: i18n.t("Send an email"), icon: "mail", color: "teal" },
  wait: { label: i18n.t("Wait"), icon: "clock", color: "orange" },
  branch: { label: i18n.t("Check a condition"), icon: "split", color: "orange" },
  approval: { label: i18n.t("Request approval"), icon: "task", color: "orange" },
  webhook: { label: i18n.t("Call a webhook"), icon: "webhook", color: "grape" },
  plugin: { label: i18n.t("Run a plug-in action"), icon: "box", color: "grape" },
});

// resultLabels names the results of steps.
export const resultLabels = (): Record<string, string> => ({
  true: i18n.t("Yes"),
  false: i18n.t("No"),
  approved: i18n.t("Approved"),
  rejected: i18n.t("Rejected"),
  expired: i18n.t("No decision in time"),
  outdated: i18n.t("The record changed, so a new approval is needed"),
  no_record: i18n.t("No linked record"),
  no_recipient: i18n.t("No recipient"),
});
