import { i18n } from "@lingui/core";
import { Group, Paper, Text } from "@mantine/core";
import type { Counts } from "../../api/imports";

// Tally says how many rows came to what, or would.
export function Tally({ counts: n }: { counts: Counts }) {
  const all: [string, number, boolean][] = [
    [i18n.t("new"), n.created, true],
    [i18n.t("changed"), n.updated, true],
    [i18n.t("as they were"), n.unchanged, true],
    [i18n.t("wrong"), n.failed, true],
    [i18n.t("without a value that does not fit"), n.partial ?? 0, false],
    [i18n.t("left out"), n.skipped, false],
    [i18n.t("made because rows name them"), n.created_links ?? 0, false],
    [i18n.t("may be there twice"), n.alike ?? 0, false],
  ];
  return (
    <Group gap="sm" component="ul" p={0} m={0} style={{ listStyle: "none" }} aria-label={i18n.t("Rows")}>
      {all
        .filter(([, count, always]) => always || count > 0)
        .map(([label, count]) => (
          <Paper component="li" withBorder px="md" py="xs" key={label}>
            <Text size="xl" fw={650}>
              {count.toLocaleString(i18n.locale)}
            </Text>
            <Text size="sm">{label}</Text>
          </Paper>
        ))}
    </Group>
  );
}
