import { i18n } from "@lingui/core";
import { Group, Paper, Text } from "@mantine/core";
import type { JobCounts } from "../../api/imports";
import { numberLocale } from "../../ui/format";

// RowCounts shows the number of rows per outcome, for an import or a dry run.
export function RowCounts({ counts: n }: { counts: JobCounts }) {
  const outcomes: [string, number, boolean][] = [
    [i18n.t("New"), n.created, true],
    [i18n.t("Updated"), n.updated, true],
    [i18n.t("Unchanged"), n.unchanged, true],
    [i18n.t("Failed"), n.failed, true],
    [i18n.t("Invalid values omitted"), n.partial ?? 0, false],
    [i18n.t("Skipped"), n.skipped, false],
    [i18n.t("Related records created"), n.created_links ?? 0, false],
    [i18n.t("Possible duplicates"), n.possible_duplicates ?? 0, false],
  ];
  return (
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
  );
}
