import { i18n } from "@lingui/core";
import { Text } from "@mantine/core";
import type { ReactNode } from "react";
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
  const notes = [
    formatTime(run.started_at),
    run.state === "waiting" && i18n.t("Continues {time}", { time: formatTime(run.time) }),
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
