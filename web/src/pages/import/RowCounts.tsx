import { i18n } from "@lingui/core";
import { Group, Paper, Stack, Text } from "@mantine/core";
import { type Job, rowsRead } from "../../api/imports";
import { numberLocale } from "../../ui/format";
import { rowsText } from "./labels";
import { importText } from "./settings";

// RowCounts shows the number of rows per outcome, for an import or a dry run.
export function RowCounts({ job }: { job: Job }) {
  const n = job.counts;
  const outcomes: [string, number, boolean][] = [
    [i18n.t("Rows read"), rowsRead(job), true],
    [i18n.t("New records"), n.created, true],
    [i18n.t("Updated"), n.updated, true],
    [i18n.t("Unchanged"), n.unchanged, true],
    [i18n.t("Failed"), n.failed, true],
    [i18n.t("Invalid values omitted"), n.partial ?? 0, false],
    [i18n.t("Skipped"), n.skipped, false],
    [i18n.t("Related records created"), n.created_links ?? 0, false],
    [i18n.t("Possible duplicates"), n.possible_duplicates ?? 0, false],
  ];
  const skipReasons = job.reasons?.filter((reason) => !reason.code) ?? [];
  return (
    <Stack gap="xs">
      <Group gap="sm" component="ul" p={0} m={0} style={{ listStyle: "none" }} aria-label={i18n.t("Rows")}>
        {outcomes
          .filter(([, count, alwaysVisible]) => alwaysVisible || count > 0)
          .map(([label, count]) => (
            <Paper component="li" withBorder px="md" py="xs" key={label}>
              <Text size="xl" fw={650}>
                {count.toLocaleString(numberLocale())}
              </Text>
              <Text size="sm">{label}</Text>
            </Paper>
          ))}
      </Group>
      {skipReasons.map(({ rows, subject = "" }) => (
        <Text key={subject} size="sm">
          {i18n.t("Skipped in whole or in part: {reason} ({rows})", {
            reason: importText(subject),
            rows: rowsText(rows),
          })}
        </Text>
      ))}
    </Stack>
  );
}
