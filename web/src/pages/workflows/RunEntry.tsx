import { i18n } from "@lingui/core";
import { Text } from "@mantine/core";
import type { ReactNode } from "react";
import { useSchema } from "../../api/hooks";
import { useUserName } from "../../api/records";
import type { Run, Step } from "../../api/workflows";
import { Tag } from "../../ui/Tag";
import { formatTime, LogEntry } from "../jobs/LogEntry";
import { resultLabels, stepTypes } from "./labels";

const states = (): Record<Run["state"], [label: string, color: string]> => ({
  requested: [i18n.t("Waiting for head office"), "blue"],
  running: [i18n.t("In progress"), "blue"],
  waiting: [i18n.t("Waiting"), "blue"],
  approval: [i18n.t("Waiting for approval"), "orange"],
  done: [i18n.t("Completed"), "green"],
  failed: [i18n.t("Failed"), "red"],
  stopped: [i18n.t("Stopped"), "gray"],
});

// RunEntry shows a run and the steps that it has completed.
export function RunEntry({
  run,
  children,
  ...entry
}: {
  run: Run;
  title: string;
  actions?: ReactNode;
  children?: ReactNode;
}) {
  const userName = useUserName();
  const [label, color] = states()[run.state];
  const decision = run.steps?.findLast((step) => step.type === "approval")?.result;
  const entities = useSchema().data?.entities;
  const fieldLabels = (list: "kept" | "replaced") =>
    [...new Set(run.steps?.flatMap((step) => step[list] ?? []))]
      .map((name) => {
        const [entity, field] = name.split(".");
        return entities?.find((e) => e.name === entity)?.fields.find((f) => f.name === field)?.label ?? name;
      })
      .join(", ");
  const [kept, replaced] = [fieldLabels("kept"), fieldLabels("replaced")];
  const notes = [
    formatTime(run.started_at),
    run.waits_for
      ? i18n.t("Waiting for changes from {site}", { site: run.waits_for })
      : run.state === "waiting" && i18n.t("Continues {time}", { time: formatTime(run.time) }),
    run.stop_reason === "condition" && i18n.t("The record no longer meets the condition"),
    run.stop_reason === "date" && i18n.t("The date was changed"),
    run.steps?.some((step) => step.undelivered) && i18n.t("An email was not delivered. The timeline shows why."),
    run.steps?.some((step) => step.type === "email" && step.result === "no_recipient") && resultLabels().no_recipient,
    kept && i18n.t("Kept a user's later edit: {fields}", { fields: kept }),
    replaced && i18n.t("Replaced a user's later edit: {fields}", { fields: replaced }),
    run.approval?.approvers.join(", ") ?? resultLabels()[decision ?? ""],
  ];
  return (
    <LogEntry
      {...entry}
      state={<Tag color={color}>{label}</Tag>}
      note={notes.filter(Boolean).join(" · ")}
      error={run.error}
    >
      <ol>
        {run.steps?.map((step) => (
          <li key={`${step.path} ${step.result}`}>
            {[
              stepTypes()[step.type as Step["type"]].label,
              resultLabels()[step.result ?? ""],
              step.by && userName(step.by),
            ]
              .filter(Boolean)
              .join(" · ")}
            <Text size="xs" c="dimmed">
              {formatTime(step.at)}
            </Text>
          </li>
        ))}
      </ol>
      <Text size="xs" c="dimmed">
        {i18n.t("Version {n}", { n: run.version })}
      </Text>
      {children}
    </LogEntry>
  );
}
