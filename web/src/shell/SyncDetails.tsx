import { i18n } from "@lingui/core";
import { Box, Table } from "@mantine/core";
import { pendingChanges, useCurrentStatus } from "../api/hooks";
import type { Status } from "../api/types";
import { numberLocale } from "../ui/format";
import { formatRelativeTime } from "../ui/relativeTime";
import classes from "./shell.module.css";
import { formatTrafficToday, progressRows } from "./syncProgress";

// SyncDetails is the table in the popover of the site badge.
export function SyncDetails() {
  const s = useCurrentStatus().data;
  if (!s) return null;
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
