import { Group, Text } from "@mantine/core";
import type { ReactNode } from "react";
import { formatDateTime } from "../../ui/format";
import { Icon } from "../../ui/Icon";
import css from "./log.module.css";

export const formatTime = (time: string) => formatDateTime(time, "medium");

interface Props {
  title: string;
  state: ReactNode;
  note: string;
  error?: string;
  actions?: ReactNode;
  children: ReactNode;
}

// LogEntry is a job or a workflow run that expands to show its details.
export const LogEntry = ({ title, state, note, error, actions, children }: Props) => (
  <li className={css.entry}>
    <details>
      <summary>
        <Icon name="collapsed" />
        <span>
          <Text span inherit fw={500} me={4}>
            {title}
          </Text>{" "}
          {state}
        </span>
        <Text span size="xs" c="dimmed">
          {note}
        </Text>
        {error && (
          <Text span size="xs" c="var(--mantine-color-error)">
            {error}
          </Text>
        )}
      </summary>
      <div className={css.details}>{children}</div>
    </details>
    {actions && (
      <Group gap="xs" ms="auto">
        {actions}
      </Group>
    )}
  </li>
);
