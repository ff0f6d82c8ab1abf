import { i18n } from "@lingui/core";
import { Box, Group, Popover, Stack, Table, Text, UnstyledButton, VisuallyHidden } from "@mantine/core";
import { useStatus } from "../api/hooks";
import type { Status } from "../api/types";
import { numberLocale } from "../ui/format";
import { formatRelativeTime } from "../ui/relativeTime";
import classes from "./shell.module.css";
import { formatTrafficToday, progressRows } from "./syncProgress";
import { pendingChanges, syncStatus } from "./syncStatus";

// SiteBadge shows this node's sync status in the header. Clicking it shows details.
export function SiteBadge() {
  const { data: s, isError: unreachable } = useStatus();
  if (!s) return null;
  const { state, pending, label, sentences } = syncStatus(s, unreachable);
  const isLagging = state === "offline" || (s.lag_seconds ?? 0) >= 60;
  const lagTexts = [
    isLagging && s.as_of && i18n.t("Last synced: {when}", { when: formatRelativeTime(s.as_of) }),
    isLagging && s.outbox?.oldest && i18n.t("Oldest pending: {when}", { when: formatRelativeTime(s.outbox.oldest) }),
  ].filter(Boolean);
  const pendingText = i18n.t("{count, plural, one {# change pending} other {# changes pending}}", { count: pending });
  return (
    <Popover width={340} position="bottom-end" withArrow trapFocus shadow="md">
      <Popover.Target>
        <UnstyledButton className={classes.badge} data-sync={state}>
          <VisuallyHidden>
            {[locationOf(s), label, pending > 0 ? pendingText : "", ...lagTexts].filter(Boolean).join(", ")}
          </VisuallyHidden>
          <span className={classes.dot} data-sync={state} />
          <Text span size="sm" fw={500} visibleFrom="xs" aria-hidden="true">
            {locationOf(s)}
          </Text>
          {state !== "up_to_date" && (
            <Text span size="sm" visibleFrom="sm" aria-hidden="true">
              {label}
            </Text>
          )}
          {pending > 0 && (
            <Text span size="sm" className={classes.pending} aria-hidden="true">
              <span className={classes.wide}>{pendingText}</span>
              <span className={classes.narrow}>{pending}</span>
            </Text>
          )}
          {lagTexts.length > 0 && (
            <Text span size="xs" lh={1.2} visibleFrom="md" style={{ whiteSpace: "pre" }} aria-hidden="true">
              {lagTexts.join("\n")}
            </Text>
          )}
        </UnstyledButton>
      </Popover.Target>
      <Popover.Dropdown>
        <Stack gap="sm">
          <Group gap="xs">
            <span className={classes.dot} data-sync={state} />
            <Text fw={600}>
              {locationOf(s)}, {label}
            </Text>
          </Group>
          {sentences.map((text) => (
            <Text key={text} size="sm">
              {text}
            </Text>
          ))}
          {s.workflows_waiting && (
            <Text size="sm">{i18n.t("Workflows are waiting. They run after your changes reach head office.")}</Text>
          )}
          <SyncDetails status={s} />
        </Stack>
      </Popover.Dropdown>
    </Popover>
  );
}

function SyncDetails({ status: s }: { status: Status }) {
  const detailRows: [string, string | undefined][] = [
    ...progressRows(s.sync),
    [i18n.t("Pending changes"), pendingChanges(s).toLocaleString(numberLocale())],
    [i18n.t("Oldest pending change"), s.outbox?.oldest && formatRelativeTime(s.outbox.oldest)],
    [i18n.t("Last synced"), s.as_of && formatRelativeTime(s.as_of)],
    [
      i18n.t("Latency to head office"),
      s.sync?.state !== "offline" && s.rtt_ms ? `${Math.round(s.rtt_ms)} ms` : undefined,
    ],
    [i18n.t("Second copy"), s.second_copy && secondCopyText(s)],
    [i18n.t("Traffic today"), formatTrafficToday(s.traffic)],
    [i18n.t("Node"), `${s.node} · ${s.version}`],
  ];
  return (
    <Box className={classes.facts}>
      <Table fz="xs" withRowBorders={false} verticalSpacing={2} horizontalSpacing={0}>
        <Table.Tbody>
          {detailRows
            .filter(([, value]) => value)
            .map(([name, value]) => (
              <Table.Tr key={name}>
                <Table.Th fw={400}>{name}</Table.Th>
                <Table.Td ta="right">{value}</Table.Td>
              </Table.Tr>
            ))}
        </Table.Tbody>
      </Table>
    </Box>
  );
}

function secondCopyText({ second_copy: state, problems }: Status): string {
  if (state === "failed" || problems?.some((p) => p.code === "second_copy_same_disk")) return i18n.t("Not working");
  return state === "current" ? i18n.t("Up to date, safe to unplug") : i18n.t("Writing, do not unplug");
}

const locationOf = (s: Status): string => s.city ?? s.site;
